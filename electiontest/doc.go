// Package electiontest provides an in-memory Redis for testing your leader code in failure scenarios. It opens no port.
//
// [New] starts a [Redis] that stops with the test. Pass its Manager to your code, wait until that code leads, and inject a failure:
//
//	synctest.Test(t, func(t *testing.T) {
//		redis, ended := electiontest.New(t), make(chan error)
//		go func() { ended <- runImporter(t.Context(), redis.Manager) }() // your code
//		redis.AwaitLeader("", "importer") // the election's namespace and name
//
//		redis.LoseLease("", "importer")
//		if err := <-ended; !errors.Is(err, election.ErrLost) {
//			t.Errorf("the importer ended with %v, want a lost term", err)
//		}
//	})
//
// # Failure scenarios
//
//   - [Redis.LoseLease] deletes the lease. The leader notices at its next renewal, and its work ends with [election.ErrLost].
//   - [Redis.Cut] simulates a Redis outage until [Redis.Mend]. If it lasts until the RenewDeadline, the work ends with [election.ErrLost]
//     too.
//   - [Redis.LetAnotherLead] asks the leader to step down, so that its work ends with [election.ErrSteppedDown]. Your code is then a
//     follower of [Rival], which has the highest priority and stays until it resigns.
//
// To run a second replica of your own code, give it the Manager from [Redis.NewManager], which Cut does not affect.
//
// # Time
//
// Inside testing/synctest, call New in the bubble, and the default durations take no real time. Outside a bubble, give your election a
// short LeaseDuration, such as 300ms.
package electiontest
