// Package electiontest has a Redis in memory, with which you test what your own leader code does on a bad day. It opens no port.
//
// [New] starts a [Redis] that ends with the test. Give its Manager to your code, wait until that code leads, and let something happen:
//
//	synctest.Test(t, func(t *testing.T) {
//		redis, ended := electiontest.New(t), make(chan error)
//		go func() { ended <- runImporter(t.Context(), redis.Manager) }() // your code
//		redis.AwaitLeader("", "importer") // the namespace and the name of its election
//
//		redis.LoseLease("", "importer")
//		if err := <-ended; !errors.Is(err, election.ErrLost) {
//			t.Errorf("the importer ended with %v, want a lost term", err)
//		}
//	})
//
// # What can happen
//
//   - [Redis.LoseLease] deletes the lease. The leader learns of that with its next renewal, and its work ends with [election.ErrLost].
//   - [Redis.Cut] is an outage of Redis, which lasts until [Redis.Mend]. If it lasts until the RenewDeadline, the work ends with
//     [election.ErrLost] too.
//   - [Redis.LetAnotherLead] asks the leader to step down, so that its work ends with [election.ErrSteppedDown]. Your code is then a
//     follower of [Rival], which has the highest priority and stays until it resigns.
//
// To run a second replica of your own code, give it the Manager of [Redis.NewManager], which Cut does not affect.
//
// # Time
//
// Inside testing/synctest, call New in the bubble, and the default durations take no real time. Outside a bubble, give your election a
// short LeaseDuration, such as 300ms.
package electiontest
