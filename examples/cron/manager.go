package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"time"

	"github.com/go-logr/logr"
	"github.com/robfig/cron/v3"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/metrics"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/ndyakov/go-redlock/cronjob"
	"github.com/ndyakov/go-redlock/examples/internal/demokit"
	"github.com/ndyakov/go-redlock/redlockctrl"
)

// asReplica makes this program a replica. Its value is the namespace.
const asReplica = "EXAMPLE_CRON_REPLICA"

const tickEvery = 2 * time.Second

// runReplica is an operator with a cron job. It finds Redis in REDLOCK_REDIS.
func runReplica(ctx context.Context, namespace string) error {
	ctrl.SetLogger(logr.Discard())
	mgr, err := redlockctrl.Config{Durable: true}.NewManager(demokit.NoCluster, ctrl.Options{
		LeaderElectionNamespace: namespace, LeaderElectionID: "operator", Metrics: metricsserver.Options{BindAddress: "0"},
	})
	if err != nil {
		return err
	}
	schedule, err := cron.ParseStandard("@every " + tickEvery.String())
	if err != nil {
		return err
	}
	jobs, err := cronjob.New(cronjob.Config{Manager: mgr.Redis.Manager, Namespace: namespace, LeaseDuration: leaseDuration, Registerer: metrics.Registry},
		cronjob.Job{Name: "invoices", Schedule: schedule, Run: func(_ context.Context, scheduled time.Time, fence uint64) error {
			return json.NewEncoder(os.Stdout).Encode(ran{scheduled, fence, os.Getpid()})
		}})
	if err != nil {
		return err
	}
	if err := mgr.Add(jobs); err != nil {
		return err
	}
	return mgr.Start(ctx)
}

// ran is a line that a replica prints.
type ran struct {
	Tick  time.Time
	Fence uint64
	PID   int
}

// exitAsReplica does not return in a process that the demo has started.
func exitAsReplica() {
	if namespace := os.Getenv(asReplica); namespace != "" {
		fmt.Fprintln(os.Stderr, "ended:", runReplica(demokit.UntilEnd(context.Background()), namespace))
		os.Exit(1)
	}
}

// managed shows two managers, of which one is killed just before a tick.
func (d *demo) managed(ctx context.Context) error {
	d.print(`cronjob: two controller-runtime managers; the job "invoices" runs once for each tick`)
	binary, err := os.Executable()
	if err != nil {
		return err
	}
	replicas, heard, log := make(map[int]*demokit.Process), make(chan ran, 100), new(demokit.Log)
	for range 2 {
		cmd := exec.Command(binary)
		cmd.Env = []string{asReplica + "=" + d.namespace, "REDLOCK_REDIS=" + d.redis.Addresses[0], "REDLOCK_USER=" + d.redis.User, "REDLOCK_PASSWORD=" + d.redis.Password}
		p, err := demokit.Start(cmd, log, func(line []byte) {
			if r := (ran{}); json.Unmarshal(line, &r) == nil {
				heard <- r
			}
		})
		if err != nil {
			return err
		}
		defer func() { _ = p.Kill(); <-p.Exited() }()
		replicas[p.Pid] = p
	}
	var last ran
	for i := range 3 {
		select {
		case r := <-heard:
			if i > 0 && (r.Tick.Sub(last.Tick) != tickEvery || r.Fence <= last.Fence) {
				return fmt.Errorf("%v follows %v", r, last)
			}
			last = r
		case <-ctx.Done():
			return fmt.Errorf("waiting for a tick: %w: %s", ctx.Err(), log)
		}
		d.print("        the tick of %s runs in process %d under fence %d", last.Tick.Format(time.TimeOnly), last.PID, last.Fence)
		if i == 0 {
			time.Sleep(time.Until(last.Tick.Add(tickEvery - 200*time.Millisecond)))
			d.print("cronjob: process %d is killed just before the next tick", last.PID)
			_ = replicas[last.PID].Kill()
		}
	}
	return nil
}
