//go:build long || !race

package redlock_test

import (
	"testing"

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
