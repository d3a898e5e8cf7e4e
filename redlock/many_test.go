package redlock_test

import (
	"errors"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

// each applies f to all servers.
func (w world) each(f func(i int)) {
	for i := range w {
		f(i)
	}
}

// If one of three nodes refuses or does not answer, Unlock takes a few milliseconds longer than Lock.
func TestFailedMinorityDoesNotDelayUnlock(t *testing.T) {
	for name, fail := range map[string]func(*bubble.Link){"refusing": (*bubble.Link).Cut, "silent": (*bubble.Link).Silence} {
		t.Run(name, func(t *testing.T) {
			inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
				p := w.instance(t, redlock.Config{OperationTimeout: time.Second})
				p.each(func(l *bubble.Link) { l.Delay(bubble.Both, time.Millisecond) })
				fail(p.links[1])
				for range 20 {
					l := p.NewLock("k")
					begin := time.Now()
					must.Succeed(t, l.TryLock(t.Context()))
					locked := time.Now()
					var q *redlock.QuorumError
					if err := l.Unlock(t.Context()); !errors.As(err, &q) || q.Unwrap() != nil || len(q.NodeErrors) != 1 || q.NodeErrors[1] == nil {
						t.Fatalf("error is %v, want one that names node 1", err)
					}
					if took := locked.Sub(begin); took > 20*time.Millisecond {
						t.Errorf("TryLock took %v", took)
					}
					if took := time.Since(locked); took > 20*time.Millisecond {
						t.Errorf("Unlock took %v", took)
					}
				}
			})
		})
	}
}
