// Package chaos runs candidates of one election and redis-servers as separate processes, and injects faults: it kills and freezes
// both, throttles candidates, breaks the network, and makes the servers' clocks jump. Some candidates use package election, others
// client-go's LeaderElector with resourcelock. The servers are a single one, a Redlock, a Cluster, or a primary and its replica with
// Sentinels.
//
// The tests record when each candidate leads, and check that the history is linearizable. The model is a register: an acquisition
// sets it to a higher epoch, and a leader reads its own epoch. So there is one leader at a time, and epochs grow.
//
// TestShards runs members of package shards, which join, leave, are killed and frozen, and checks what the package promises.
//
// Every test also checks that its faults leave no connections, files or goroutines behind. TestSoak does that once a minute, for processes
// that are never restarted. It has the further build tag soak: make soak.
//
// The tests have the build tag chaos, and need Linux: make chaos. A seed determines the faults and their times, but not the order
// in which processes run. So a seed that failed once may need a few runs to fail again.
//
// Each run draws timeline.svg, with all terms and faults. If a run fails, it is in a folder chaos-* for temporary files, with a
// picture of the history.
package chaos
