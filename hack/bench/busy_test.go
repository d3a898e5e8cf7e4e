package main

import (
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/hack/bench/contender"
	"github.com/ndyakov/go-redlock/hack/bench/measure"
	"github.com/ndyakov/go-redlock/hack/bench/report"
	"github.com/ndyakov/go-redlock/hack/bench/scenario"
	"github.com/ndyakov/go-redlock/hack/bench/servers"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

func TestHandlersWorkOneAtATime(t *testing.T) {
	for _, name := range contender.Handlers {
		settings := contender.Settings{Nodes: start(t, servers.Redlock).Nodes, TTL: 5 * time.Second}
		var requests sync.WaitGroup
		var working atomic.Int32
		work := func() {
			if working.Add(1) > 1 {
				t.Errorf("%s: two requests work at once", name)
			}
			time.Sleep(20 * time.Millisecond)
			working.Add(-1)
		}
		for range contender.Replicas(name) {
			h, err := contender.OpenHandler(name, settings)
			must.Succeed(t, err)
			t.Cleanup(func() { must.Succeed(t, h.Close()) })
			requests.Go(func() {
				if err := h.Do(t.Context(), time.Minute, work); err != nil {
					t.Errorf("%s: %v", name, err)
				}
			})
		}
		requests.Wait()
	}
}

// Without a majority no request can succeed, which shows that the fault reaches the servers.
func TestBusyLockFailsItsLimitWhenAMajorityFails(t *testing.T) {
	for _, signal := range []syscall.Signal{syscall.SIGKILL, syscall.SIGSTOP} {
		s := scenarioCalled(t, "busy-hung")
		size := scenario.Size{Short: true}
		task := s.Task(size)
		task.Window, task.Patience = 100*time.Millisecond, 50*time.Millisecond
		task.Fault = measure.Fault{Nodes: 2, Signal: signal}
		s.Task = func(scenario.Size) measure.Task { return task }

		result, err := s.Run(t.Context(), size)
		must.Succeed(t, err)
		for _, c := range result.Contenders {
			if c.Metrics["succeeded"] != 0 || c.Metrics["failure rate"] != 100 {
				t.Errorf("%v: %+v, want only failures", signal, c)
			}
		}
		results := new(report.Report)
		results.Add(result)
		if !results.Failed(s.Name) {
			t.Errorf("%v: the limits are met", signal)
		}
	}
}

func scenarioCalled(t *testing.T, name string) *scenario.Scenario {
	t.Helper()
	for _, s := range scenario.All() {
		if s.Name == name {
			return s
		}
	}
	t.Fatalf("no scenario is called %q", name)
	return nil
}
