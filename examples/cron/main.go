// Command cron is a singleton cron controller: however many replicas run, each tick of a Task runs on one of them.
package main

import (
	"errors"
	"flag"
	"log/slog"
	"os"
	"time"

	"github.com/go-logr/logr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/metrics"

	"github.com/ndyakov/go-redlock/apiwait"
	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/cronjob"
)

func main() {
	slog.SetDefault(slog.New(slog.NewJSONHandler(os.Stderr, nil)))
	ctrl.SetLogger(logr.FromSlogHandler(slog.Default().Handler()))
	if err := run(); err != nil {
		slog.Error("Exiting", "err", err)
		os.Exit(1)
	}
}

func run() error {
	var redis connect.Config
	options := ctrl.Options{Scheme: newScheme()}
	jobs := cronjob.Config{Namespace: "tasks", Registerer: metrics.Registry}
	redis.BindFlags(flag.CommandLine, "redis")
	flag.StringVar(&options.HealthProbeBindAddress, "health-probe-bind-address", "0", "the `address` of /healthz, or 0 for none")
	flag.StringVar(&options.Metrics.BindAddress, "metrics-bind-address", "0", "the `address` of /metrics, or 0 for none")
	flag.DurationVar(&jobs.LeaseDuration, "lease-duration", 30*time.Second, "the time until the run of a dead replica is taken over")
	flag.Parse()
	if err := redis.ReadEnvironment(); err != nil {
		return err
	}

	conn, err := connect.Open(redis)
	if err != nil {
		return err
	}
	defer conn.Close()
	jobs.Manager = conn.Manager

	cluster, err := ctrl.GetConfig()
	if err != nil {
		return err
	}
	api := apiwait.Enable(cluster)
	jobs.CanWork = api.Check // A replica without the API server may have old Tasks, so it leaves ticks to others.
	mgr, err := ctrl.NewManager(cluster, options)
	if err != nil {
		return err
	}
	if err := errors.Join(addController(mgr, jobs), mgr.AddHealthzCheck("api-server", api.Liveness)); err != nil {
		return err
	}
	return mgr.Start(ctrl.SetupSignalHandler())
}
