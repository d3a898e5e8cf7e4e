package redlock_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

func isContended(err error) bool {
	var q *redlock.QuorumError
	return errors.As(err, &q) && q.Contended()
}

// leaveKey makes a call fail whose SET is executed. The next releases are not.
func (w world) leaveKey(t *testing.T, p *instance, key string, releases int) {
	t.Helper()
	w.answerReleases(key, releases)
	p.each(func(l *bubble.Link) { l.Delay(bubble.ToClient, 600*time.Millisecond) })
	wantIs(t, p.NewLock(key, redlock.WithAttempts(1)).TryLock(t.Context()), redlock.ErrNotAcquired)
	p.each(func(l *bubble.Link) { l.Delay(bubble.ToClient, 0) })
}

func TestAnotherHolderIsContentionAlsoAfterAFailedCall(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{})
		p.warmUp(t)
		p.each((*bubble.Link).Silence)
		wantIs(t, p.NewLock("k").TryLock(t.Context()), redlock.ErrNotAcquired)
		p.each((*bubble.Link).Mend)
		for _, holder := range []*redlock.Lock{w.instance(t, redlock.Config{}).NewLock("k"), p.NewLock("k")} {
			must.Succeed(t, holder.TryLock(t.Context()))
			synctest.Wait()
			if err := p.NewLock("k").TryLock(t.Context()); !isContended(err) {
				t.Errorf("the error is %v", err)
			}
			mustRelease(t, holder)
		}
	})
}
