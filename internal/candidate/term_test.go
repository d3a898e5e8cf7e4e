package candidate

import (
	"context"
	"errors"
	"regexp"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2"
	"go.uber.org/goleak"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var usual = Attempt{LeaseDuration: DefaultLeaseDuration, RenewEvery: DefaultRetryPeriod}

// inBubble calls test with the Config of an election on a Redis in virtual time.
func inBubble(t *testing.T, test func(*testing.T, *miniredis.Miniredis, Config)) {
	synctest.Test(t, func(t *testing.T) {
		server, client := bubble.Redis(t)
		m := must.Get(redlock.NewSingle(client()))
		defer m.Close()
		test(t, server, Config{Manager: m, Name: "name", RetryPeriod: DefaultRetryPeriod})
	})
}

func TestEveryEndOfATermHasItsCauseAndItsReasonInTheHistory(t *testing.T) {
	type scene struct {
		term   *Term
		server *miniredis.Miniredis
		health chan error
		cancel context.CancelFunc
	}
	for _, c := range []struct {
		name   string
		event  func(scene)
		cause  error
		reason redlock.EndReason
	}{
		{"the driver stops", func(s scene) { s.cancel() }, ErrStopping, redlock.EndReleased},
		{"it steps down", func(s scene) { s.term.Stop(ErrSteppedDown) }, ErrSteppedDown, redlock.EndSteppedDown},
		{"it is asked to", func(s scene) {
			_ = s.term.candidate.cfg.Manager.RequestRelease(context.Background(), s.term.Lock.Key())
		}, ErrSteppedDown, redlock.EndSteppedDown},
		{"its check fails", func(s scene) { s.health <- errors.New("no database") }, ErrUnhealthy, redlock.EndUnhealthy},
		{"the lease is deleted", func(s scene) { s.server.Del(s.term.Lock.Key()) }, ErrLost, redlock.EndGone},
	} {
		inBubble(t, func(t *testing.T, server *miniredis.Miniredis, cfg Config) {
			health := make(chan error, 1)
			cfg.FailureThreshold, cfg.HealthCheck = 1, func(context.Context) error {
				select {
				case err := <-health:
					return err
				default:
					return nil
				}
			}
			a := must.Get(New(cfg))
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			defer a.Health.Start(ctx)()
			term := must.Get(a.Acquire(ctx, usual))
			work := term.Begin(ctx)
			if a.Leading() != term || From(work) != term || term.StopCause() != nil {
				t.Fatalf("%s: the term has not begun", c.name)
			}

			c.event(scene{term, server, health, cancel})
			term.Stop(term.AwaitStopCause(ctx))
			term.MarkReturned()
			lost := term.End()
			_ = term.Release(ctx)

			history := must.Get(cfg.Manager.History(t.Context(), a.Keys.Lease, a.Keys.Epoch))
			if !errors.Is(context.Cause(work), c.cause) || lost != (c.cause == ErrLost) || history[0].Reason != c.reason || a.Leading() != nil {
				t.Errorf("%s: the cause is %v, lost %v, the history %+v", c.name, context.Cause(work), lost, history)
			}
		})
	}
}

// Otherwise it would release its lease without ReleaseOnCancel.
func TestLeaderDoesNotStepDownWithTheElectionInWhoseWorkItRuns(t *testing.T) {
	inBubble(t, func(t *testing.T, _ *miniredis.Miniredis, cfg Config) {
		outer, cancel := context.WithCancelCause(t.Context())
		term := must.Get(must.Get(New(cfg)).Acquire(outer, usual))
		term.Begin(outer)
		cancel(ErrSteppedDown)
		term.Stop(term.AwaitStopCause(outer))
		if term.End(); term.SteppedDown() || !errors.Is(term.Cause(), ErrStopping) {
			t.Errorf("it has stepped down: %v; the cause is %v", term.SteppedDown(), term.Cause())
		}
	})
}

func TestAttemptIsContendedDuringATermAndDuringALockDelay(t *testing.T) {
	inBubble(t, func(t *testing.T, server *miniredis.Miniredis, cfg Config) {
		a, b := must.Get(New(cfg)), must.Get(New(cfg))
		must.Get(a.Acquire(t.Context(), usual))
		if _, err := b.Acquire(t.Context(), usual); !IsContended(err) || !IsTaken(err) {
			t.Errorf("during a term: %v", err)
		}
		server.Del(a.Keys.Lease)
		if _, err := b.Acquire(t.Context(), usual); !IsContended(err) || IsTaken(err) {
			t.Errorf("during a lock delay: %v", err)
		}
	})
}

func TestJobsAndElectionsOfOneNameShareTheirEpochs(t *testing.T) {
	inBubble(t, func(t *testing.T, _ *miniredis.Miniredis, cfg Config) {
		job, elected := NewJob(cfg), must.Get(New(cfg))
		for i, c := range []*Candidate{job, job, elected, job, elected, elected, job} {
			term := must.Get(c.Acquire(t.Context(), usual))
			if last := must.Get(c.Keys.LastEpoch(t.Context(), cfg.Manager)); term.Epoch != uint64(i+1) || last != term.Epoch {
				t.Errorf("term %d has the epoch %d, and the last one is %d", i+1, term.Epoch, last)
			}
			_ = term.Release(t.Context())
		}
	})
}

func TestRunOfAJobEndsWithErrLost(t *testing.T) {
	inBubble(t, func(t *testing.T, server *miniredis.Miniredis, cfg Config) {
		term := must.Get(NewJob(cfg).Acquire(t.Context(), usual))
		during, cancel := term.RunContext(t.Context())
		defer cancel()
		server.Del(term.Lock.Key())
		<-during.Done()
		after, cancel := term.RunContext(t.Context())
		defer cancel()
		if context.Cause(during) != ErrLost || context.Cause(after) != ErrLost || From(during).Epoch != 1 {
			t.Errorf("the causes are %v and %v, the epoch %d", context.Cause(during), context.Cause(after), From(during).Epoch)
		}
	})
}

func TestDefaultsAreThoseThatWereReleased(t *testing.T) {
	const s, ms = time.Second, time.Millisecond
	for given, want := range map[[3]time.Duration][3]time.Duration{
		{}:                   {15 * s, 10 * s, 2 * s},
		{60 * s}:             {60 * s, 10 * s, 2 * s},
		{3 * s}:              {3 * s, 2 * s, 400 * ms},
		{0, 2400 * ms}:       {15 * s, 2400 * ms, 480 * ms},
		{3 * s, s, 100 * ms}: {3 * s, s, 100 * ms},
	} {
		got := given
		if DefaultDurations(&got[0], &got[1], &got[2]); got != want {
			t.Errorf("%v become %v, want %v", given, got, want)
		}
	}
	for pattern, identity := range map[string]string{
		`_[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$`: DefaultIdentity(),
		`_[a-z2-7]{8}$`: DefaultJobIdentity(),
	} {
		if !regexp.MustCompile(pattern).MatchString(identity) {
			t.Errorf("the identity %q does not match %s", identity, pattern)
		}
	}
}
