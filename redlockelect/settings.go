package redlockelect

import (
	"context"
	"errors"
	"fmt"
	"os"
	"reflect"

	"github.com/go-logr/logr"
	"k8s.io/client-go/tools/leaderelection"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/internal/kube/leaderflags"
	"github.com/ndyakov/go-redlock/internal/textfile"
	"github.com/ndyakov/go-redlock/internal/warning"
)

// settings are the values of the flags and variables.
type settings struct {
	redis          connect.Config
	maxAPIOutage   leaderflags.Duration
	noProofOfDeath bool
}

// defaults expects that Redis may lose its data, as a manager does.
func defaults() (s settings) {
	s.redis.Manager.Volatile = true
	return s
}

func (s settings) hasRedis() bool { return len(s.redis.Addresses) > 0 }

func (e *Elector) readSettings() (settings, error) {
	s := defaults()
	if e.flags != nil {
		s = *e.flags
	}
	if err := s.redis.ReadEnvironment(); err != nil {
		return s, err
	}
	s.redis.Addresses = leaderflags.BesideALease(s.redis.Addresses)
	err := leaderflags.MaxAPIOutage(&s.maxAPIOutage).ReadEnvironment()
	return s, err
}

// validate returns the LeaseLock of a configuration that works with Redis.
func validate(s settings, config leaderelection.LeaderElectionConfig) (*rl.LeaseLock, error) {
	lease, isLease := config.Lock.(*rl.LeaseLock)
	switch {
	case !isLease:
		return nil, fmt.Errorf("LeaderElectionConfig.Lock is a %T: use client-go's *LeaseLock, or remove the Redis address", config.Lock)
	case lease.Client == nil:
		return nil, errors.New("LeaseLock.Client is nil: give clientset.CoordinationV1()")
	case config.Coordinated:
		return nil, errors.New("LeaderElectionConfig.Coordinated is true: turn it off, or remove the Redis address")
	case hasRecovery(config):
		return nil, errors.New("LeaderElectionConfig.Recovery is set: " + adviceOnRecovery)
	}
	duration := leaderflags.Duration{Value: config.LeaseDuration, Source: "LeaderElectionConfig.LeaseDuration"}
	return lease, leaderflags.CheckMaxAPIOutage(s.maxAPIOutage, duration)
}

const adviceOnRecovery = "turn it off, or use client-go's own elector, because Recovery needs its WriteGate, which redlockelect does not have"

// hasRecovery reads a field that client-go has from v0.38. The version in go.mod lacks it.
func hasRecovery(config leaderelection.LeaderElectionConfig) bool {
	field := reflect.ValueOf(config).FieldByName("Recovery")
	return field.IsValid() && !field.IsZero()
}

// onlyForManagers are the settings that a Deployment may give in vain, because only package redlockctrl reads them.
var onlyForManagers = []string{"lease-duration", "renew-deadline", "retry-period", "priority", "label"}

// warnOfMistakes logs once for each Elector what would otherwise show only in an incident.
func (e *Elector) warnOfMistakes(ctx context.Context, s settings, config leaderelection.LeaderElectionConfig, logger logr.Logger) {
	const ungated = "LeaderElectionConfig.Recovery is set, but nothing blocks writes while the leader recovers: " + adviceOnRecovery
	if !s.hasRedis() && hasRecovery(config) && e.warnings.Claim(ungated, warning.Never) {
		logger.Info(ungated)
	}
	for _, setting := range onlyForManagers {
		if variable := textfile.Variable(setting); os.Getenv(variable) != "" && e.warnings.Claim(variable, warning.Never) {
			logger.Info("Ignoring a variable that only package redlockctrl reads: this program's LeaderElectionConfig decides", "variable", variable)
		}
	}
	const endless = "The context of the election can never end: cancel it at SIGTERM, or a replica without Redis, " +
		"as after a rollback, waits for MaxAPIOutage"
	if s.hasRedis() && ctx.Done() == nil && e.warnings.Claim(endless, warning.Never) {
		logger.Info(endless)
	}
}
