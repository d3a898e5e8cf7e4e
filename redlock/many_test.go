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

// If one of three nodes refuses, does not answer, or answers too late, Unlock names it. It waits for that node only until this is known.
func TestFailedMinorityDelaysUnlockOnlyAtFirst(t *testing.T) {
	const timeout = 500 * time.Millisecond
	for name, fail := range map[string]func(*bubble.Link){
		"refusing": (*bubble.Link).Cut,
		"silent":   (*bubble.Link).Silence,
		"slow":     func(l *bubble.Link) { l.Delay(bubble.ToClient, timeout+100*time.Millisecond) },
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
				p := w.instance(t, redlock.Config{OperationTimeout: timeout})
				p.each(func(l *bubble.Link) { l.Delay(bubble.Both, time.Millisecond) })
				fail(p.links[1])
				var unlocking time.Duration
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
					unlocking += time.Since(locked)
					time.Sleep(200 * time.Millisecond)
				}
				if unlocking > timeout+100*time.Millisecond {
					t.Errorf("20 calls of Unlock took %v", unlocking)
				}
				p.links[1].Mend()
				time.Sleep(5 * time.Second)
			})
		})
	}
}

// releaseErrors is an Observer that passes on the result of each release.
type releaseErrors chan error

func (r releaseErrors) Observe(e redlock.Event) {
	if e.Kind == redlock.EventReleased {
		r <- e.Err
	}
}

func TestDoDoesNotWaitForAFarNode(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		releases := make(releaseErrors, 1)
		p := w.instance(t, redlock.Config{Observer: releases})
		p.each(func(l *bubble.Link) { l.Delay(bubble.Both, 250*time.Microsecond) })
		p.links[2].Delay(bubble.Both, 75*time.Millisecond)
		do := func() (took time.Duration, release error) {
			begin := time.Now()
			must.Succeed(t, p.Do(t.Context(), "k", doNothing))
			return time.Since(begin), <-releases
		}
		for i := range 20 {
			if took, err := do(); took > 7*time.Millisecond || err != nil {
				t.Errorf("call %d took %v, and its release reports %v", i, took, err)
			}
			time.Sleep(time.Duration(i) * 20 * time.Millisecond)
		}
		w.wantFree(t, "k")

		// The Observer still learns of a node that has stopped answering.
		p.links[2].Silence()
		_, _ = do()
		time.Sleep(time.Second)
		if took, err := do(); took > 7*time.Millisecond || quorumError(t, err).NodeErrors[2] == nil {
			t.Errorf("Do took %v, and its release reports %v", took, err)
		}
		p.links[2].Mend()
		time.Sleep(5 * time.Second)
	})
}
