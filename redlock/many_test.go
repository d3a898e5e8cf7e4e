package redlock_test

import (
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
