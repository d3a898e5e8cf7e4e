package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/spf13/cobra"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/interrupt"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/runner"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/settings"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/sidecar"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/status"
	"github.com/ndyakov/go-redlock/internal/candidate"
)

const sidecarHelp = `Take part in an election for the other containers of a Pod, and tell them over HTTP when they lead.

  GET  /           who leads: {"name":"web-1","identity":"web-0","state":"following","epoch":7,...}
  GET  /leader     200 while this candidate leads, 503 otherwise: for a readiness probe or a load balancer
  GET  /events     the same as GET / now and at every change, as server-sent events
  POST /done       report that the work has ended, so that the lease can be released
  POST /step-down  let another candidate lead
  GET  /healthz    200 while the sidecar works
  GET  /readyz     200 while Redis would grant it the lease
  GET  /metrics    for Prometheus

Read /events?reader=program: start the work at the event "leading", and stop it at "stopping" or
"following". After "stopping" the lease is kept until the work sends POST /done or closes the stream, for
--done-timeout at most.

Also stop the work when the stream ends, or sends nothing for --renew-deadline. The sidecar may then have
been killed or frozen, and another candidate may lead soon.

When the program has been disconnected for --renew-deadline, the sidecar steps down until it returns. To look at
the events without any effect, read /events?reader=observer. A reader that says neither is treated as the
program until one says that it is. But curl, wget and browsers count as the program only with --require-reader,
or after a POST /done?epoch=N has shown that the program is a script.

With --priority, the candidate with the highest number leads. Once it has been a candidate for --lease-duration,
a leader with a lower one sends "stopping" and steps down.

"name" equals "identity" only while this candidate leads. A leader with the same identity, as in two
Pods with hostNetwork on one node, is named "web-0 (another process)". Give each its own --identity.

--label-pod KEY labels the Pod with KEY=NAME while it leads, so that a Service can select it. It needs
permission to list and patch Pods. POD_NAME and POD_NAMESPACE name the Pod; the defaults are the host
name and the namespace of the ServiceAccount. If the Pod has KEY with another value, that value stays.

Whatever --listen says, POST requests are accepted only over the loopback interface, and the lease is
kept only for readers that use it.

If the log goes to a pipe that is closed, the sidecar stops gracefully, releases the lease, and exits with 141.`

func newSidecarCommand(g *globals) *cobra.Command {
	var listen, label, healthURL string
	var preference settings.Priority
	cfg := sidecar.Config{}
	e := &cfg.Election
	cmd := &cobra.Command{
		Use:   "sidecar NAME",
		Short: "Take part in an election for programs in other containers",
		Long:  sidecarHelp,
		Example: `  redlock sidecar nightly --redis redis:6379
  curl -sN 'localhost:4040/events?reader=observer'`,
		Args:        cobra.ExactArgs(1),
		Annotations: traits(isConfigurable),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if err := preference.Validate(); err != nil {
				return exit.UsageError(err)
			}
			if e.Identity == "" {
				if e.Identity, err = os.Hostname(); err != nil {
					return fmt.Errorf("--identity is not given, and the host has no name: %w", err)
				}
			}
			if label != "" {
				if cfg.Label, err = sidecar.NewPodLabel(label, args[0]); err != nil {
					return exit.UsageError(fmt.Errorf("--label-pod: %w", err))
				}
			}
			keys, err := g.candidateKeys(args[0])
			if err != nil {
				return err
			}
			if e.HealthCheck, err = settings.HealthCheck(healthURL); err != nil {
				return err
			}
			c, err := g.redis.OpenWithoutPing(g.log) // Until Redis can be reached, the sidecar reports that nobody leads.
			if err != nil {
				return exit.UsageError(err)
			}
			defer c.Close()
			if err := status.RefuseOtherType(cmd.Context(), c.Manager, keys); err != nil {
				return err
			}
			c.RecordSilentNodes()
			e.Manager, e.Namespace, e.Name, e.Logger = c.Manager, g.namespace, args[0], g.log
			e.Priority, e.QuorumFencing = int(preference), true
			candidate.DefaultDurations(&e.LeaseDuration, &e.RenewDeadline, &e.RetryPeriod)
			cfg.Registry = prometheus.NewRegistry()
			cfg.Registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
			s, err := sidecar.New(cfg)
			if err != nil {
				return exit.UsageError(err)
			}
			l, err := net.Listen("tcp", listen)
			if err != nil {
				return fmt.Errorf("--listen is %q: %w", listen, err)
			}
			if label == "" || os.Getenv("KUBECONFIG") == "" { // A kubeconfig may start a program, and client-go needs its exit status.
				defer runner.ReapInContainer()()
			}
			g.log.Info("Serving", "address", l.Addr().String(), "identity", e.Identity)
			ctx, stop := cmd.Context(), func() {}
			if !signal.Ignored(syscall.SIGHUP) { // Under nohup, SIGHUP must stay ignored.
				ctx, stop = signal.NotifyContext(ctx, syscall.SIGHUP)
				interrupt.EndAtNextSignal(ctx)
			}
			defer stop()
			return g.stderr.WhileOpen(ctx, func(ctx context.Context) error { return s.Run(ctx, l) })
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&listen, "listen", "127.0.0.1:4040", "`address` to listen on")
	flags.StringVar(&e.Identity, "identity", "", "`name` of this candidate (default: the host's, which in a Pod is the Pod's)")
	flags.StringVar(&e.Advertise, "advertise", "", "`text` to publish while this candidate leads, such as the address of its Pod")
	flags.Var(&preference, "priority", settings.PriorityUsage)
	flags.DurationVar(&e.LeaseDuration, "lease-duration", candidate.DefaultLeaseDuration, "how long a lease lasts if it is not renewed")
	flags.DurationVar(&e.RenewDeadline, "renew-deadline", 0, "how long a leader that cannot renew the lease continues (default 10s, or less for a short lease)")
	flags.DurationVar(&e.RetryPeriod, "retry-period", 0, "time between two renewals (default 2s, or less for a short lease)")
	flags.DurationVar(&cfg.DoneTimeout, "done-timeout", 20*time.Second, "how long a leader that stops waits for its work to end")
	flags.StringVar(&healthURL, "health-url", "", settings.HealthUsage)
	flags.BoolVar(&cfg.RequireReader, "require-reader", false, "stay out of the election until a program on this machine reads /events")
	flags.StringVar(&label, "label-pod", "", "`key` of a label for this Pod while it leads; its value is the election name")
	return cmd
}
