//go:build long || !race

package redlock_test

import (
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

// Contenders split the nodes, and each finds a majority of them taken. One of them must get the lease, although each has only one
// attempt, as the schedulers of cron jobs have.
func TestOneOfSeveralTryLocksAtOnceSucceeds(t *testing.T) {
	t.Parallel()
	for range 20 {
		inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
			results := make(chan error, len(w))
			for _, l := range w.splitContenders(t, redlock.WithAttempts(1)) {
				async(t, func() { results <- l.TryLock(t.Context()) })
			}
			acquired := 0
			for range w {
				if err := <-results; err == nil {
					acquired++
				} else if !quorumError(t, err).Contended() {
					t.Error(err)
				}
			}
			if acquired != 1 {
				t.Errorf("%d have the lease", acquired)
			}
		})
	}
}

// Two clients have split the nodes and died. Their keys live for an hour, and nobody releases them.
func TestWaiterBehindDeadContendersPollsRarely(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		for i, c := range []string{"a", "b"} {
			must.Succeed(t, w[i].Set("k", strings.Repeat(c, 40)))
			w[i].SetTTL("k", time.Hour)
		}
		got := startWaiter(t, w.instance(t, redlock.Config{Expiry: time.Hour}).NewLock("k"))
		time.Sleep(5 * time.Minute)
		before := w.commands()
		time.Sleep(10 * time.Minute)
		if n := w.commands() - before; n > 500+w.looksIn(10*time.Minute) {
			t.Errorf("%d commands in ten minutes", n)
		}
		for _, s := range w {
			s.SetTTL("k", 30*time.Second)
		}
		awaitAcquired(t, got, 2*time.Minute)
	})
}
