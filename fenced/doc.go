// Package fenced makes the Kubernetes API server refuse writes of a former leader.
//
// A leader that was paused or cut off may still write after another one has taken over. Optimistic concurrency does not prevent
// this: if the former leader reads the object again before it writes, it has the newest resourceVersion. But it does not have the
// newest epoch. A [Client] stamps each object that it writes with the epoch of its term, as an annotation, and a
// ValidatingAdmissionPolicy refuses an epoch that is lower than that of the stored object.
//
// # Use
//
// With package redlockctrl, give your reconcilers the manager's FencedClient. It also writes when Redis has no address, without a fence:
//
//	api, err := mgr.FencedClient(fenced.Fence{}) // the zero Fence protects all objects that have an epoch
//
// Otherwise make the client with [Fence.Client]. That client never writes without an epoch, so pass it the context of the term:
//
//	api, err := fenced.Fence{}.Client(mgr.GetClient(), election.EpochFrom)
//	...
//	OnStartedLeading: func(ctx context.Context) {
//		err := api.Update(ctx, configMap) // Forbidden if a later leader has written configMap
//	}
//
// Install the policy once per cluster, and again after an update of the library. Call [Fence.Install], put [Fence.YAML] among your
// manifests, or run this in your project's folder:
//
//	kubectl apply -k "$(go list -m -f '{{.Dir}}' github.com/ndyakov/go-redlock)/fenced"
//
// The policy needs Kubernetes 1.30 or later. Without it, the annotation protects nothing. The guide is
// https://github.com/ndyakov/go-redlock/blob/main/docs/fencing.md.
//
// # What is fenced
//
// After a write with an epoch, the object accepts no write of a Client with a lower epoch.
//
//   - Update, Patch and Apply include the epoch. They take one request, as without a fence. Use Apply with client.ForceOwnership:
//     otherwise it fails with a conflict in the next term if the object was also written in another way, such as Update.
//   - Delete, and Update, Patch and Apply of a subresource such as status, cannot include it. The Client first stamps the
//     object, and then sends the write on the condition that the object has not changed. This takes a second request, but
//     only once per object and term, except for Apply of a subresource. The Client needs the right to patch the object, and
//     webhooks see the stamp as an UPDATE of annotations.
//
// # What is not fenced
//
//   - The first write to an object in a term: a former leader can still write what its successor has not written yet.
//   - Create of an object that a later leader has deleted, because its epoch was deleted too. If that matters, mark the
//     object as done instead of deleting it, or keep the epoch in its parent.
//   - DeleteAllOf, Create of a subresource (an eviction, a token), and JSON patches, which cannot include an epoch or a
//     condition. The Client refuses them. Its embedded client sends them, without a fence.
//   - Writes of other clients. The policy accepts them if they keep the annotation, as kubectl edit, label and apply do. It
//     refuses a write that removes or lowers it, as kubectl replace and kubectl rollout undo may.
//
// # Other tools
//
//   - controllerutil.CreateOrUpdate reports "updated" every time if its function assigns all annotations, because it sees that those of
//     the epoch are gone. Pass it [Client.HidingStamps].
//   - The policy refuses a forced replace by Helm or Argo CD, which removes the epoch. Apply instead. Or delete the object and create it
//     again, which drops its epoch.
//   - A manifest that you export from the cluster has the epoch of that moment, and is refused once a later leader has written the
//     object. Remove both annotations from it before you first apply it.
//
// # An object with a higher epoch
//
// An object from a backup, or from before Redis lost its data, may have a higher epoch than the leader. Its write then fails. If
// Redis confirms that the leader still holds its lease, the leader steps down, and the next term has an epoch above the object's.
// [Fence.Floor] as the FenceFloor of the election avoids that for objects that exist when a term begins.
//
// A second annotation, whose key ends in "-of", names the election. Epochs of different elections or shards cannot be compared,
// and the error says so. Write an object that they share with the embedded client.
//
// No term is made to exceed an epoch above 2^62, so that the counter has room left, and [Fence.Floor] ignores such an epoch too. Writes
// to its object fail until you reset it: see
// https://github.com/ndyakov/go-redlock/blob/main/docs/fencing.md#an-object-with-a-higher-epoch. A number above 2^63-1 is no epoch,
// because Redis cannot count that far. The policy refuses to store it, and one that is stored already can be overwritten or removed.
package fenced
