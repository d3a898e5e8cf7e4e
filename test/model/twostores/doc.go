// Package twostores visits every state of up to three Pods that share a Kubernetes Lease and a Redis. It checks the rule of
// docs/design/or-lease.md: two Pods never lead at once, and epochs grow. Run it with
//
//	go test -tags model ./test/model/twostores
//
// A present Pod has OrLease, and decides with package orlease. A stock Pod has client-go's own Lease. An old Pod has a frozen copy of
// OrLease at 74d4490. A Pod follows again when its term is over, so there is no bound on the number of terms.
//
// Time passes in ticks, with L = 2 and G = 4, and all clocks run at the same rate. A Pod may pause or stop between any two steps. Any
// request may be lost, and so may its answer. Each search chooses from the other faults: an answer that comes late, a write that is
// executed after its Pod has given up, a Redis that forgets and then has its lock delay, a second primary with a copy of the data,
// a second cluster with the same key, and a deleted Lease.
//
// # What the model expects of the code around package orlease
//
// A search finds two leaders without any one of these:
//   - A copy skips a lock delay, but does not end it. The delay goes on after the release of that copy.
//   - Each copy has its own token, and is stored once.
//
// # Bounds
//
// The design states that a deleted Lease can give two leaders if a follower has not seen its last write. So the Lease is deleted only
// once, and only when every follower has seen that write. One search lifts the second bound, and checks only the epochs and that an
// earlier leader does not take the Lease back.
//
// The rule of an old Pod is not safe with two primaries, nor beside a stock Pod, so no search has those. Redlock, ranks, and elections
// without epochs are not in the model.
package twostores
