package election

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
)

func TestOnlyAHealthyCandidateLeads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		var state atomic.Value
		state.Store("failing")
		a := newCandidate(t, newHistory(), server, "a", func(c *Config) {
			c.ReleaseOnCancel = false
			c.HealthCheck = func(context.Context) error {
				for state.Load() == "hanging" {
					time.Sleep(time.Second)
				}
				if state.Load() == "failing" {
					return errors.New("no database")
				}
				return nil
			}
		}).run()
		time.Sleep(time.Second / 2)
		for _, step := range []struct {
			state   string
			seconds time.Duration
			want    string
		}{
			{"failing", 60, ""}, {"passing", 2, "1 a "},
			{"failing", 4, "1 a "}, {"passing", 2, "1 a "}, {"failing", 4, "1 a "}, {"failing", 2, "1 a unhealthy"},
			{"passing", 4, "1 a unhealthy, 2 a "}, {"hanging", 60, "1 a unhealthy, 2 a unhealthy"}, {"passing", 4, "1 a unhealthy, 2 a unhealthy, 3 a "},
		} {
			state.Store(step.state)
			if time.Sleep(step.seconds * time.Second); story(t, a.m) != step.want {
				t.Errorf("%v: the terms are %q", step, story(t, a.m))
			}
		}
	})
}

func TestHungWorkKeepsTheLeaseAndFailsTheCheckAtItsStopTimeout(t *testing.T) {
	for _, timeout := range []time.Duration{0, time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			server, _ := bubble.Redis(t)
			var logged atomic.Int32
			a := newCandidate(t, newHistory(), server, "a", func(c *Config) {
				c.StopTimeout = timeout
				c.Callbacks.OnStartedLeading = func(context.Context) { <-t.Context().Done() }
				c.Logger = funcr.New(func(_, line string) { logged.Add(int32(strings.Count(line, "has not stopped"))) }, funcr.Options{})
			}).run()
			time.Sleep(time.Second)
			_ = RequestStepDown(t.Context(), a.m, "ns", "name")
			if time.Sleep(time.Minute); a.Check(nil) != nil {
				t.Error("the check fails early")
			}
			time.Sleep(time.Minute)
			if err := a.Check(nil); (err != nil) != (timeout > 0) || !a.IsLeader() || a.Stopping().Round(time.Minute) != 2*time.Minute || logged.Load() != 1 {
				t.Errorf("StopTimeout %v: leads %v, stopping for %v, %d lines: %v", timeout, a.IsLeader(), a.Stopping(), logged.Load(), err)
			}
		})
	}
}
