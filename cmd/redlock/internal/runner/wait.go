//go:build linux || darwin

package runner

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/output"
	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/redlock"
)

// maxWait returns how long Redis may be away, or refuse the lease.
func (r *runner) maxWait() time.Duration {
	if r.NoWait {
		return max(r.LeaseDuration*2/5, 4*r.redis.Timeout)
	}
	return cmp.Or(r.Wait, 4*r.LeaseDuration)
}

// awaitRedis returns when a majority of the nodes answers. Waiting does not mend a wrong password.
func (r *runner) awaitRedis(ctx context.Context) error {
	for first := true; ; first = false {
		err := r.redis.Ping(ctx)
		if err == nil || redis.IsAuthError(err) || r.started.Elapsed() > r.maxWait() {
			return err
		}
		if first {
			r.logWait(fmt.Sprintf("waiting up to %v for Redis: %v", r.maxWait(), err), false)
		}
		if !backoff.Sleep(ctx, 250*time.Millisecond) {
			return err
		}
	}
}

// logWait says what redlock waits for. cron mails all output, so there it prints only what is unusual.
func (r *runner) logWait(text string, unusual bool) {
	if r.Log.Enabled() {
		r.Log.Info("Waiting", "lease", r.lease, "reason", text)
	} else if unusual || isInteractive() {
		fmt.Fprint(r.Stderr, output.Line("redlock: "+text))
	}
}

func (r *runner) onLeader(l election.Leader) {
	switch {
	case !r.Once || l.Identity == "" || r.elector.IsLeader() || r.claimed.Load():
	case r.NoWait:
		r.giveUp(fmt.Errorf("%s leads %s, and --no-wait was given", l.Identity, r.lease), exit.NotAcquired)
	default:
		// The extra second allows for Since, which has only whole seconds.
		ofEarlierTick := r.started.Time().Sub(l.Since) > cmp.Or(r.Within, DefaultWithin)+time.Second
		r.logWait(fmt.Sprintf("waiting for %s, which has run %s since %s; see --wait",
			l.Identity, r.lease, l.Since.Format(time.DateTime)), ofEarlierTick)
	}
}

// limitWait ends a candidate with --once that has waited for too long. A lock delay is no refusal: otherwise no machine would run
// the job after a restart of Redis.
func (r *runner) limitWait(ctx context.Context) {
	for answered := time.Now(); !r.claimed.Load() && backoff.Sleep(ctx, 100*time.Millisecond); {
		leader, _ := r.elector.Leader()
		err, late := r.elector.Err(), r.Wait > 0 && r.started.Elapsed() > r.Wait
		switch led := leader != "" && err == nil; {
		case led && late:
			r.giveUp(fmt.Errorf("%s still leads %s, and --wait is %v", leader, r.lease, r.Wait), exit.NotAcquired)
		case !late && (led || r.elector.Delayed()):
			answered = time.Now()
		case (late || time.Since(answered) > r.maxWait()) && err == nil && r.HealthURL != "":
			r.giveUp(fmt.Errorf("%s: --health-url has not passed within %v", r.lease, r.maxWait()), exit.NotAcquired)
		case late || time.Since(answered) > r.maxWait():
			r.giveUp(fmt.Errorf("%s: Redis has not granted the lease within %v: %w",
				r.lease, r.maxWait(), cmp.Or(err, redlock.ErrNotAcquired)), exit.Unreachable)
		}
	}
}

// giveUp ends the candidate, unless it leads or has led.
func (r *runner) giveUp(err error, code int) {
	if !r.elector.IsLeader() && r.claimed.CompareAndSwap(false, true) {
		r.finish(exit.WithCode(code, err))
	}
}
