package redlockctrl

import (
	"cmp"
	"flag"
	"fmt"
	"time"

	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kube/leaderflags"
)

// durations has the values of the flags and variables. A duration that was not given is zero.
type durations struct {
	lease, renew, retry duration
	maxOutage           duration
}

type duration = leaderflags.Duration

func (d *durations) settings() []leaderflags.DurationSetting {
	return []leaderflags.DurationSetting{
		{Target: &d.lease, Name: "lease-duration", Least: 10 * time.Millisecond, // The allowance for clock drift would use up a shorter lease.
			Usage: "`duration` until a crashed leader is replaced; the other two durations are derived from it"},
		{Target: &d.renew, Name: "renew-deadline", Least: time.Millisecond,
			Usage: "`duration` for which a leader tries to renew its lease"},
		{Target: &d.retry, Name: "retry-period", Least: time.Millisecond,
			Usage: "`duration` between two renewals"},
		leaderflags.MaxAPIOutage(&d.maxOutage),
	}
}

func (d *durations) bindFlags(flags *flag.FlagSet, prefix string) {
	for _, s := range d.settings() {
		s.Bind(flags, prefix)
	}
}

func (d *durations) readEnvironment() error {
	for _, s := range d.settings() {
		if err := s.ReadEnvironment(); err != nil {
			return err
		}
	}
	return nil
}

// applyDurations puts the durations of flags and variables into c and o. Without any, it leaves them as they are.
func (c *Config) applyDurations(o *manager.Options) error {
	if c.durations == (durations{}) {
		return nil
	}
	d := c.durations.completedBy(*o)
	hasRedis := len(c.Redis.Addresses) > 0
	outage := cmp.Or(d.maxOutage, duration{Value: c.MaxAPIOutage, Source: "Config.MaxAPIOutage"})
	if err := leaderflags.CheckMaxAPIOutage(outage, d.lease); hasRedis && err != nil {
		return err
	}
	c.MaxAPIOutage = outage.Value
	if c.durations == (durations{maxOutage: d.maxOutage}) {
		return nil
	}
	if err := d.check(); err != nil {
		return err
	}
	stored := d.lease.Value.Truncate(time.Second)
	if !hasRedis && o.LeaderElection && stored <= d.renew.Value { // A follower could take over from a leader that still works.
		return fmt.Errorf("%v, of which a Kubernetes Lease keeps %v, and %v: give a lease duration in whole seconds", d.lease, stored, d.renew)
	}
	o.LeaseDuration, o.RenewDeadline, o.RetryPeriod = &d.lease.Value, &d.renew.Value, &d.retry.Value
	return nil
}

// completedBy returns all three durations. With a new LeaseDuration those of o do not count: they were chosen for another one.
func (d durations) completedBy(o manager.Options) durations {
	if d.lease.Value != 0 {
		d.renew = cmp.Or(d.renew, duration{Value: d.lease.Value * 2 / 3, Source: "the renew deadline that follows " + d.lease.Source})
		d.retry = cmp.Or(d.retry, duration{Value: d.renew.Value / 5, Source: "the retry period that follows it"})
		return d
	}
	d.lease = duration{Value: ptr.Deref(o.LeaseDuration, 0), Source: "Options.LeaseDuration"}
	d.renew = cmp.Or(d.renew, duration{Value: ptr.Deref(o.RenewDeadline, 0), Source: "Options.RenewDeadline"})
	d.retry = cmp.Or(d.retry, duration{Value: ptr.Deref(o.RetryPeriod, 0), Source: "Options.RetryPeriod"})
	candidate.DefaultDurations(&d.lease.Value, &d.renew.Value, &d.retry.Value)
	return d
}

// check applies the rules of client-go. client-go's own error would come only in Start, and would name no flag.
func (d durations) check() error {
	switch {
	case d.lease.Value <= d.renew.Value:
		return fmt.Errorf("%v, and %v: make the renew deadline shorter than the lease duration", d.lease, d.renew)
	case d.renew.Value <= time.Duration(leaderelection.JitterFactor*float64(d.retry.Value)):
		return fmt.Errorf("%v, and %v: make the renew deadline longer than %v retry periods", d.renew, d.retry, leaderelection.JitterFactor)
	}
	return nil
}
