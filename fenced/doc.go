// Package fenced rejects a former leader's writes to Kubernetes objects.
//
// A leader that was paused or partitioned may still write after another has taken over. Optimistic concurrency does not prevent this: if
// the former leader rereads the object before it writes, it has the newest resourceVersion. But it does not have the newest epoch. A
// [Client] stores its epoch in each object that it writes, in annotations called the stamp.
//
// Before a write, the Client checks the stored stamp, and returns [ErrStale] if that stamp has a higher epoch. Otherwise it makes the write
// conditional on the resourceVersion that it checked, and retries if the object has changed. Nothing needs to be installed in the cluster.
//
// # Use
//
// With package redlockctrl, give your reconcilers the manager's FencedClient:
//
//	api, err := mgr.FencedClient(fenced.Fence{HideStamps: true})
//
// Warning: without a Redis address there are no epochs, so FencedClient returns the plain client, whose writes are not fenced.
//
// Without redlockctrl, create the client with [Fence.Client]. That client never writes without an epoch, so pass it the term's context:
//
//	api, err := fenced.Fence{HideStamps: true}.Client(mgr.GetClient(), election.EpochFrom)
//	...
//	OnStartedLeading: func(ctx context.Context) {
//		err := api.Update(ctx, configMap) // ErrStale if a later leader has written configMap
//	}
//
// The guide lists the permissions and requests that each verb needs, and the effects on other controllers:
// https://github.com/ndyakov/go-redlock/blob/main/docs/fencing.md#kubernetes-objects.
//
// # What is fenced
//
// Once an object is stamped with an epoch, a Client with a lower epoch in the same election cannot write it. This covers Update, every kind
// of Patch, Apply, Delete, DeleteAllOf, subresources such as status and scale, evictions and bindings. A write that requires an outdated
// resourceVersion fails with a conflict, as it does without a fence.
//
// # What is not fenced
//
//   - An object that the successor has not written yet. Evictions and bindings leave no stamp, and neither does a Delete that fails to
//     patch the stamp.
//   - The eviction of an unready Pod under a disruption budget, if the successor writes the Pod during that call. Kubernetes then ignores
//     the version, and checks only the UID.
//   - Re-creating an object that a later leader has deleted, because its stamp was deleted too. If that matters, mark the object as done
//     instead of deleting it, or keep the epoch in its parent.
//   - Writes from other elections or shards. Each has its own epoch in the stamp. An epoch without an election, such as one from a job or
//     election.WithEpoch, is compared with all of them.
//   - Writes from other clients. They can also remove or lower a stamp, as kubectl replace and kubectl rollout undo do. The object is then
//     unprotected until the leader changes it again.
//   - A Deployment's ReplicaSet. It keeps the stamp that Kubernetes copies from the Deployment, so a write does not raise it.
//   - Reviews and token requests, which change no object. The Client rejects Create for any subresource not named here.
//
// # The policy
//
// A Client without permission to get or patch an object relies on a ValidatingAdmissionPolicy to compare epochs, and warns once per kind
// through package slog. Earlier versions of this package always rely on the policy. Only these two cases need [Fence.Install] or
// [Fence.YAML]: see https://github.com/ndyakov/go-redlock/blob/main/docs/fencing.md#the-admission-policy.
//
// # An object with a higher epoch
//
// An object from a backup, or from before Redis lost its data, may have a higher epoch than the leader. The write then fails, and the
// leader steps down so that the next term gets a higher epoch. For the conditions and limits, see
// https://github.com/ndyakov/go-redlock/blob/main/docs/fencing.md#an-object-with-a-higher-epoch.
package fenced
