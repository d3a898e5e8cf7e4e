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

func TestKeyOfAFailedCallDoesNotRefuseTheNextCall(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		us, them := w.instance(t, redlock.Config{Attempts: 1}), w.instance(t, redlock.Config{Attempts: 1})
		us.warmUp(t)
		l := us.NewLock("k")
		must.Succeed(t, l.TryLock(t.Context()))
		synctest.Wait()
		w.answerReleases("k", 3)
		wantIs(t, l.Unlock(t.Context()), redlock.ErrLockLost)
		if err := them.NewLock("k").TryLock(t.Context()); !isContended(err) {
			t.Fatalf("another process gets %v", err)
		}
		us.each(func(l *bubble.Link) { l.Delay(bubble.ToClient, time.Millisecond) })
		must.Succeed(t, l.TryLock(t.Context()))
		mustRelease(t, l)
	})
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
