package redlock_test

import (
	"context"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/defaultlog"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestWaiterWarnsOfARefusedPasswordAtOnce(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		log := defaultlog.Record(t)
		w[0].RequireAuth("secret")
		startWaiter(t, w.instance(t, redlock.Config{}).NewLock("k"))
		time.Sleep(time.Second)
		log.Want(1, "check the user and the password")
	})
}

func TestContentionAndADeadMinorityLogNothing(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		log := defaultlog.Record(t)
		holder := w.instance(t, redlock.Config{}).NewLock("k", redlock.WithAutoRenew(10*time.Second))
		must.Succeed(t, holder.TryLock(t.Context()))
		p := w.instance(t, redlock.Config{})
		p.links[0].Cut()
		_, _ = concurrently(10, func() error { return p.Do(t.Context(), "k", doNothing, redlock.WithMaxWait(time.Minute)) })
		mustRelease(t, holder)
		errs, _ := concurrently(60, func() error {
			return p.Do(t.Context(), "k", func(context.Context) error {
				time.Sleep(time.Second)
				return nil
			})
		})
		for _, err := range errs {
			must.Succeed(t, err)
		}
		log.Want(0, "")
		p.links[0].Mend()
		time.Sleep(5 * time.Second)
	})
}
