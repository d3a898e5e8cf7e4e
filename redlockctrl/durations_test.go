package redlockctrl

import (
	"flag"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/ndyakov/go-redlock/connect"
)

// configure returns c after its flags, with the prefix r, and its variables. settings has both, as a shell would.
func configure(t *testing.T, c Config, settings string) (Config, error) {
	t.Helper()
	flags := flag.NewFlagSet("", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	c.FlagName = "r"
	c.BindFlags(flags)
	var args []string
	for setting := range strings.FieldsSeq(settings) {
		if name, value, _ := strings.Cut(setting, "="); strings.HasPrefix(name, "REDLOCK_") {
			t.Setenv(name, value)
		} else {
			args = append(args, setting)
		}
	}
	if err := flags.Parse(args); err != nil {
		return c, err
	}
	err := c.readEnvironment()
	return c, err
}

func TestDurationsComeFromFlagsThenVariablesThenOptions(t *testing.T) {
	for settings, want := range map[string]string{
		"":                          "30s 25s 1s",
		"REDLOCK_LEASE_DURATION=":   "30s 25s 1s",
		"--r-lease-duration=3s":     "3s 2s 400ms",
		"--r-lease-duration=15s":    "15s 10s 2s",
		"REDLOCK_LEASE_DURATION=1m": "1m0s 40s 8s",
		"--r-renew-deadline=20s":    "30s 20s 1s",
		"REDLOCK_RETRY_PERIOD='3s'": "30s 25s 3s",

		"REDLOCK_LEASE_DURATION=bad --r-lease-duration=6s":                       "6s 4s 800ms",
		"REDLOCK_RENEW_DEADLINE=5s --r-lease-duration=1m":                        "1m0s 5s 1s",
		"REDLOCK_RETRY_PERIOD=1s --r-lease-duration=1m":                          "1m0s 40s 1s",
		"--r-lease-duration=9s --r-renew-deadline=8s --r-retry-period=3s":        "9s 8s 3s",
		"--r=127.0.0.1:1 --r-lease-duration=900ms":                               "900ms 600ms 120ms",
		"REDLOCK_RETRY_PERIOD=1s --r-retry-period=2s REDLOCK_RENEW_DEADLINE=12s": "30s 12s 2s",
	} {
		t.Run(settings, func(t *testing.T) {
			o := manager.Options{
				LeaderElection: true,
				LeaseDuration:  ptr.To(30 * time.Second), RenewDeadline: ptr.To(25 * time.Second), RetryPeriod: ptr.To(time.Second),
			}
			c, err := configure(t, Config{}, settings)
			if err == nil {
				err = c.applyDurations(&o)
			}
			if got := fmt.Sprint(o.LeaseDuration, o.RenewDeadline, o.RetryPeriod); got != want || err != nil {
				t.Errorf("got %s (%v), want %s", got, err, want)
			}
		})
	}
}

func TestMaxAPIOutageComesFromTheFlagThenTheVariableThenTheField(t *testing.T) {
	for settings, want := range map[string]time.Duration{
		"":                          time.Minute,
		"REDLOCK_MAX_API_OUTAGE=5m": 5 * time.Minute,
		"REDLOCK_MAX_API_OUTAGE=5m --r-max-api-outage=6m": 6 * time.Minute,
	} {
		t.Run(settings, func(t *testing.T) {
			var o manager.Options
			c, err := configure(t, Config{MaxAPIOutage: time.Minute}, settings)
			if err == nil {
				err = c.applyDurations(&o)
			}
			if c.MaxAPIOutage != want || o.LeaseDuration != nil || err != nil {
				t.Errorf("MaxAPIOutage is %v, and the LeaseDuration %v (%v)", c.MaxAPIOutage, o.LeaseDuration, err)
			}
		})
	}
}

func TestDurationsOfOptionsAloneDoNotFollowALongLease(t *testing.T) {
	o := options()
	o.LeaseDuration = ptr.To(time.Minute)
	mgr, err := Config{Redis: connect.Config{Addresses: []string{"127.0.0.1:1"}}}.NewManager(noCluster, o)
	if err != nil {
		t.Fatal(err)
	}
	defer mgr.Redis.Close()
	if lock := mgr.ready.lock; lock.LeaseDuration != time.Minute || lock.RetryPeriod != 2*time.Second {
		t.Errorf("LeaseDuration is %v, and RetryPeriod %v", lock.LeaseDuration, lock.RetryPeriod)
	}
}

func TestBadFlagsAndVariablesAreNamed(t *testing.T) {
	for settings, want := range map[string]string{
		"--r-lease-duration=15":      `--r-lease-duration is "15": write a number with a unit`,
		"REDLOCK_RETRY_PERIOD=-1s":   "REDLOCK_RETRY_PERIOD is -1s: give a duration from 1ms",
		"--r-lease-duration=0s":      "--r-lease-duration is 0s: give a duration from 10ms",
		"REDLOCK_RENEW_DEADLINE=15s": "Options.LeaseDuration is 15s, and REDLOCK_RENEW_DEADLINE is 15s: make the renew deadline shorter",
		"--r-lease-duration=1900ms":  "--r-lease-duration is 1.9s, of which a Kubernetes Lease keeps 1s",
		"--r-label=a=b":              `Config.Label, set by --r-label, is "a=b": give only the key`,
		"REDLOCK_LABEL=-":            `Config.Label, set by REDLOCK_LABEL, is "-": give only the key`,

		"--r-lease-duration=3s --r-retry-period=2s": "follows --r-lease-duration is 2s, and --r-retry-period is 2s: make the renew",
		"--r=127.0.0.1:1 --r-lease-duration=2m":     "--r-lease-duration is 2m0s, and Config.MaxAPIOutage is 1m0s",
		"--r=127.0.0.1:1 --r-max-api-outage=5s":     "Options.LeaseDuration is 15s, and --r-max-api-outage is 5s",
		"REDLOCK_MAX_API_OUTAGE=300":                `REDLOCK_MAX_API_OUTAGE is "300": write a number with a unit`,
	} {
		t.Run(settings, func(t *testing.T) {
			o := options()
			o.LeaderElection = true
			c, err := configure(t, Config{MaxAPIOutage: time.Minute}, settings)
			if err == nil {
				_, err = c.NewManager(noCluster, o)
			}
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%v, want %s", err, want)
			}
		})
	}
}

func TestProgramKeepsItsOwnFlagsOfTheSameName(t *testing.T) {
	flags := flag.NewFlagSet("", flag.ContinueOnError)
	lease, label := flags.Duration("leader-elect-redis-lease-duration", 0, ""), flags.String("leader-elect-redis-label", "", "")
	var c Config
	c.BindFlags(flags)
	err := flags.Parse([]string{"--leader-elect-redis-lease-duration=7s", "--leader-elect-redis-label=own"})
	if err != nil || *lease != 7*time.Second || *label != "own" || c.durations != (durations{}) || c.Label != "" {
		t.Errorf("the program has %v and %q, and the Config %v and %q (%v)", *lease, *label, c.durations, c.Label, err)
	}
}
