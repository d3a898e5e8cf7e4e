// Package leaderflags has the flags and variables that the packages redlockctrl and redlockelect share.
package leaderflags

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/ndyakov/go-redlock/internal/textfile"
	"github.com/ndyakov/go-redlock/redlock"
)

// Prefix is the name of the flag for the address, and the beginning of the names of all other flags.
const Prefix = "leader-elect-redis"

// BesideALease returns the addresses of Redis for an election that also works without any. There an empty one, which is the default of
// many charts, means none.
func BesideALease(addresses []string) []string {
	if textfile.Trim(strings.Join(addresses, "")) == "" {
		return nil
	}
	return addresses
}

// BindUnlessTaken adds a flag that also has a variable. It skips a name that the program already uses, which would panic.
func BindUnlessTaken(flags *flag.FlagSet, prefix, setting, usage string, set func(source, value string) error) {
	name := prefix + "-" + setting
	if flags.Lookup(name) != nil {
		return
	}
	flags.Func(name, usage+"; or set "+textfile.Variable(setting), func(value string) error { return set("--"+name, value) })
}

// BindProofOfDeath adds the flag that turns the proof of death off.
func BindProofOfDeath(flags *flag.FlagSet, prefix string, isOff *bool) {
	const usage = "end a crashed leader's term as soon as its container restarts (default true)"
	flags.BoolFunc(prefix+"-proof-of-death", usage, func(value string) error {
		isOn, err := strconv.ParseBool(value)
		if err != nil {
			return errors.New("give true or false")
		}
		*isOff = !isOn
		return nil
	})
}

// Duration is a value with the name of the flag, variable or field that gave it, for errors.
type Duration struct {
	Value  time.Duration
	Source string
}

func (d Duration) String() string { return fmt.Sprintf("%s is %v", d.Source, d.Value) }

// DurationSetting is the flag and the variable for a Duration.
type DurationSetting struct {
	Target      *Duration
	Name, Usage string
	Least       time.Duration
}

// MaxAPIOutage returns the setting of that name.
func MaxAPIOutage(target *Duration) DurationSetting {
	return DurationSetting{Target: target, Name: "max-api-outage", Least: time.Millisecond,
		Usage: "`duration` for which a leader survives without the API server, and the worst-case failover time (default 8 lease durations)"}
}

// CheckMaxAPIOutage refuses an outage that is given, and is shorter than the lease.
func CheckMaxAPIOutage(outage, lease Duration) error {
	if outage.Value > 0 && outage.Value < lease.Value {
		return fmt.Errorf("%v, and %v: the lease duration must not be longer", lease, outage)
	}
	return nil
}

// Bind adds the flag.
func (s DurationSetting) Bind(flags *flag.FlagSet, prefix string) {
	BindUnlessTaken(flags, prefix, s.Name, s.Usage, s.set)
}

// ReadEnvironment reads the variable, unless the flag was given.
func (s DurationSetting) ReadEnvironment() error {
	variable := textfile.Variable(s.Name)
	if text := os.Getenv(variable); text != "" && s.Target.Value == 0 {
		return s.set(variable, text)
	}
	return nil
}

func (s DurationSetting) set(source, text string) error {
	text = textfile.Trim(text)
	value, err := time.ParseDuration(text)
	if err != nil {
		return textfile.Invalid(source, text, "duration")
	}
	if value < s.Least || value > redlock.MaxExpiry {
		return fmt.Errorf("%s is %v: give a duration from %v to %v, or leave the setting out", source, value, s.Least, redlock.MaxExpiry)
	}
	*s.Target = Duration{value, source}
	return nil
}
