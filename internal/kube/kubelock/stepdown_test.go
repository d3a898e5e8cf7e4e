package kubelock_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kube/kubelock"
	"github.com/ndyakov/go-redlock/internal/testkit/leaseserver"
)

func TestFirstFailedHealthCheckGetsTheMarginOnlyInACutOff(t *testing.T) {
	for name, server := range map[string]struct {
		fate     leaseserver.Fate
		isCutOff bool
	}{
		"healthy": {},
		"slow":    {fate: leaseserver.Fate{AnswerDelay: time.Second}},
		"hangs":   {fate: leaseserver.Fate{AnswerDelay: time.Hour}, isCutOff: true},
		"refuses": {fate: leaseserver.Fate{Refusal: errRefused}, isCutOff: true},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(t *testing.T, c cluster) {
				var isUnhealthy atomic.Bool
				a := c.start("a", func(cfg *kubelock.Config, _ *leaderelection.LeaderElectionConfig) {
					cfg.Driver, cfg.FailureThreshold = kubelock.WrappedElector, 1
					cfg.HealthCheck = func(context.Context) error {
						if isUnhealthy.Load() {
							return errRefused
						}
						return nil
					}
				})
				a.setFate(func(leaseserver.Request) leaseserver.Fate { return server.fate })
				isUnhealthy.Store(true)
				time.Sleep(3 * retryPeriod)
				hasMargin := len(a.linesWith("the next leader waits")) > 0
				if cause := context.Cause(a.work); !errors.Is(cause, candidate.ErrUnhealthy) || hasMargin != server.isCutOff {
					t.Errorf("the work ends with %v; the next leader waits for the margin: %t", cause, hasMargin)
				}
			})
		})
	}
}
