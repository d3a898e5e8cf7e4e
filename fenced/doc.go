// Package fenced refuses the writes of a former leader to Kubernetes objects.
//
// A leader that was paused or cut off may still write after another one has taken over. Optimistic concurrency does not prevent
// this: if the former leader reads the object again before it writes, it has the newest resourceVersion. But it does not have the
// newest epoch. A [Client] stores the epoch of its term in each object that it writes, in annotations that are called the stamp.
//
// Before a write, the Client learns the stamp of the stored object at one resourceVersion, and refuses a higher epoch with [ErrStale].
// Then it sends the write on the condition that the object still has that version. If somebody has written in between, it begins
// again. Nothing needs to be installed in the cluster.
//
// # Use
//
// With package redlockctrl, give your reconcilers the manager's FencedClient. It also writes when Redis has no address, without a fence:
//
//	api, err := mgr.FencedClient(fenced.Fence{HideStamps: true})
//
// Otherwise make the client with [Fence.Client]. That client never writes without an epoch, so pass it the context of the term:
//
//	api, err := fenced.Fence{HideStamps: true}.Client(mgr.GetClient(), election.EpochFrom)
//	...
//	OnStartedLeading: func(ctx context.Context) {
//		err := api.Update(ctx, configMap) // ErrStale if a later leader has written configMap
//	}
//
// The guide has the rights and the requests of each verb, and the effects on other controllers:
// https://github.com/ndyakov/go-redlock/blob/main/docs/fencing.md#kubernetes-objects.
//
// # What is fenced
//
// After a write with an epoch, the object accepts no write of a Client with a lower epoch of the same election. That covers Update,
// every kind of Patch, Apply, Delete, DeleteAllOf, subresources such as status and scale, evictions and bindings. A write that requires
// an outdated resourceVersion fails with a conflict, as it does without a fence.
//
// # What is not fenced
//
//   - An object that the successor has not written yet. Evictions and bindings leave no stamp, and neither does a Delete if the
//     patch of its stamp fails.
//   - The eviction of an unready Pod under a disruption budget, if the successor writes the Pod during that call. Kubernetes then ignores
//     the version, and checks only the UID.
//   - Create of an object that a later leader has deleted, because its stamp was deleted too. If that matters, mark the
//     object as done instead of deleting it, or keep the epoch in its parent.
//   - Writes of other elections or shards. Each has its own epoch in the stamp. A context without an election, such as that of a job
//     or of election.WithEpoch, is compared with all of them.
//   - Writes of other clients. They can also remove or lower a stamp, as kubectl replace and kubectl rollout undo do. The object is
//     then unprotected until the leader changes it again.
//   - The ReplicaSet of a Deployment keeps the stamp that Kubernetes copies from the Deployment, so a write does not raise it.
//   - Reviews and requests for tokens, which change no object. The Client refuses Create of any subresource that is not named here.
//
// # The policy
//
// Earlier versions of this package leave the comparison to a ValidatingAdmissionPolicy. So does a Client that may neither get nor
// patch an object, and it warns once for each kind through package slog. Only these need the policy of [Fence.Install] or [Fence.YAML]:
// see https://github.com/ndyakov/go-redlock/blob/main/docs/fencing.md#the-admission-policy.
//
// # An object with a higher epoch
//
// An object from a backup, or from before Redis lost its data, may have a higher epoch than the leader. Its write then fails. If
// Redis confirms that the leader still holds its lease, the leader steps down, and the next term has an epoch above the object's.
// [Fence.Floor] as the FenceFloor of the election avoids that for objects that exist when a term begins.
//
// No term is made to exceed an epoch above 2^62, so that the counter has room left, and [Fence.Floor] ignores such an epoch too. Writes
// to its object fail until you reset it: see
// https://github.com/ndyakov/go-redlock/blob/main/docs/fencing.md#an-object-with-a-higher-epoch. A number above 2^63-1 is no epoch,
// because Redis cannot count that far, and the next write replaces it.
package fenced
