package resourcelock_test

import (
	"context"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/resourcelock"
)

func TestWaitingFollowerSendsAlmostNothing(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t)
	lock := newLock(t, realManager(t, s.Addr()), "idle", "leader")
	rec := recordOf(lock, time.Hour)
	if err := lock.Create(t.Context(), rec); err != nil {
		t.Fatal(err)
	}
	waitInGet(t, s, newLock(t, realManager(t, s.Addr()), "idle", "follower"), time.Second)
	before := calls(t, s)
	time.Sleep(3 * time.Second)
	if n := calls(t, s) - before - 1; n != 0 { // one is the INFO
		t.Errorf("%d commands in 3s of waiting, want none", n)
	}
}

// With client-go's durations that is less than 0.1 commands per second.
func TestWaitingFollowerSendsOneCommandPerTTL(t *testing.T) {
	t.Parallel()
	const ttl, renewal, spell = 2 * time.Second, 100 * time.Millisecond, 6 * time.Second
	s := redistest.Start(t)
	leader := newLock(t, realManager(t, s.Addr()), "idle", "leader")
	if err := leader.Create(t.Context(), recordOf(leader, ttl)); err != nil {
		t.Fatal(err)
	}
	waitInGet(t, s, newLock(t, realManager(t, s.Addr()), "idle", "follower"), renewal)
	before, renewals := calls(t, s), 0
	for begin := time.Now(); time.Since(begin) < spell; time.Sleep(renewal) {
		if err := leader.Update(t.Context(), recordOf(leader, ttl)); err != nil {
			t.Fatal(err)
		}
		renewals++
	}
	const perRenewal = 5 // EVALSHA, and GET and PEXPIRE of the lease and of its timer
	n := calls(t, s) - before - 1 - perRenewal*renewals
	// If the lease was renewed in the moment of its PTTL, the follower reads the record: a script of seven commands.
	if most := 9 * (int(spell/(ttl-2*renewal)) + 1); n < 1 || n > most { // polling takes 48 or more
		t.Errorf("the follower sent %d commands in %v, want 1 to %d", n, spell, most)
	}
}

// waitInGet has the follower wait for the next leader until the test ends. It returns when the follower has been quiet for a time.
func waitInGet(t *testing.T, s *redistest.Server, follower *resourcelock.Lock, quiet time.Duration) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	if _, _, err := follower.Get(ctx); err != nil {
		t.Fatal(err)
	}
	waited := make(chan struct{})
	go func() { defer close(waited); _, _, _ = follower.Get(ctx) }()
	t.Cleanup(func() { cancel(); <-waited })
	for len(s.Client().PubSubChannels(t.Context(), "*").Val()) == 0 {
		time.Sleep(time.Millisecond)
	}
	// It reads the lease again when it has subscribed. Then only our INFO is counted.
	for last, n := 0, calls(t, s); n != last+1; last, n = n, calls(t, s) {
		time.Sleep(quiet)
	}
}

// calls returns the number of commands that the server has executed, from INFO commandstats.
func calls(t *testing.T, s *redistest.Server) int {
	t.Helper()
	total := 0
	for line := range strings.Lines(s.Client().Info(t.Context(), "commandstats").Val()) {
		if _, rest, ok := strings.Cut(line, ":calls="); ok {
			n, _, _ := strings.Cut(rest, ",")
			i, err := strconv.Atoi(n)
			if err != nil {
				t.Fatal(err)
			}
			total += i
		}
	}
	return total
}
