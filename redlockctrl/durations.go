package redlockctrl

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"time"

	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/textfile"
	"github.com/ndyakov/go-redlock/redlock"
)

// durations are those that flags and variables give. The others are zero.
type durations struct {
	lease, renew, retry duration
	maxOutage           duration
}

// duration is a value, and what the user calls it.
type duration struct {
	value  time.Duration
	source string
}

func (d duration) String() string { return fmt.Sprintf("%s is %v", d.source, d.value) }

type durationSetting struct {
	target      *duration
	name, usage string
	least       time.Duration
}

func (d *durations) settings() []durationSetting {
	return []durationSetting{
		{target: &d.lease, name: "lease-duration", least: 10 * time.Millisecond, // the allowance for clock drift must leave something
			usage: "`duration` until a crashed leader is replaced; the other two durations follow it"},
		{target: &d.renew, name: "renew-deadline", least: time.Millisecond,
			usage: "`duration` for which a leader tries to renew its lease"},
		{target: &d.retry, name: "retry-period", least: time.Millisecond,
			usage: "`duration` between two renewals"},
		{target: &d.maxOutage, name: "max-api-outage", least: time.Millisecond,
			usage: "`duration` for which a leader goes on without the API server, and the longest wait for the next one (default 8 lease durations)"},
	}
}

func (s durationSetting) set(source, text string) error {
	text = textfile.Trim(text)
	value, err := time.ParseDuration(text)
	if err != nil {
		return textfile.Invalid(source, text, "duration")
	}
	if value < s.least || value > redlock.MaxExpiry {
		return fmt.Errorf("%s is %v: give a duration from %v to %v, or leave the setting out", source, value, s.least, redlock.MaxExpiry)
	}
	*s.target = duration{value, source}
	return nil
}

func (d *durations) bindFlags(flags *flag.FlagSet, prefix string) {
	for _, s := range d.settings() {
		bindUnlessTaken(flags, prefix, s.name, s.usage, s.set)
	}
}

func (d *durations) readEnvironment() error {
	for _, s := range d.settings() {
		variable := textfile.Variable(s.name)
		if text := os.Getenv(variable); text != "" && s.target.value == 0 {
			if err := s.set(variable, text); err != nil {
				return err
			}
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
	outage := cmp.Or(d.maxOutage, duration{c.MaxAPIOutage, "Config.MaxAPIOutage"})
	if hasRedis && outage.value > 0 && outage.value < d.lease.value {
		return fmt.Errorf("%v, and %v: the lease duration must not be longer", d.lease, outage)
	}
	c.MaxAPIOutage = outage.value
	if c.durations == (durations{maxOutage: d.maxOutage}) {
		return nil
	}
	if err := d.check(); err != nil {
		return err
	}
	stored := d.lease.value.Truncate(time.Second)
	if !hasRedis && o.LeaderElection && stored <= d.renew.value { // a follower could take over from a leader that still works
		return fmt.Errorf("%v, of which a Kubernetes Lease keeps %v, and %v: give a lease duration in whole seconds", d.lease, stored, d.renew)
	}
	o.LeaseDuration, o.RenewDeadline, o.RetryPeriod = &d.lease.value, &d.renew.value, &d.retry.value
	return nil
}

// completedBy returns all three durations. With a new LeaseDuration those of o do not count: they were chosen for another one.
func (d durations) completedBy(o manager.Options) durations {
	if d.lease.value != 0 {
		d.renew = cmp.Or(d.renew, duration{d.lease.value * 2 / 3, "the renew deadline that follows " + d.lease.source})
		d.retry = cmp.Or(d.retry, duration{d.renew.value / 5, "the retry period that follows it"})
		return d
	}
	d.lease = duration{ptr.Deref(o.LeaseDuration, 0), "Options.LeaseDuration"}
	d.renew = cmp.Or(d.renew, duration{ptr.Deref(o.RenewDeadline, 0), "Options.RenewDeadline"})
	d.retry = cmp.Or(d.retry, duration{ptr.Deref(o.RetryPeriod, 0), "Options.RetryPeriod"})
	candidate.DefaultDurations(&d.lease.value, &d.renew.value, &d.retry.value)
	return d
}

// check has the rules of client-go, which would apply them only in Start, and name no setting.
func (d durations) check() error {
	switch {
	case d.lease.value <= d.renew.value:
		return fmt.Errorf("%v, and %v: make the renew deadline shorter than the lease duration", d.lease, d.renew)
	case d.renew.value <= time.Duration(leaderelection.JitterFactor*float64(d.retry.value)):
		return fmt.Errorf("%v, and %v: make the renew deadline longer than %v retry periods", d.renew, d.retry, leaderelection.JitterFactor)
	}
	return nil
}
