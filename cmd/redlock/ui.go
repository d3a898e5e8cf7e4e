package main

import (
	"fmt"
	"net"

	"github.com/spf13/cobra"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/runner"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/ui"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/web"
)

func newUICommand(g *globals) *cobra.Command {
	var listen string
	var all bool
	var allowed []string
	cmd := &cobra.Command{
		Use:   "ui [NAME...]",
		Short: "Show the elections and jobs of a namespace on a web page",
		Long: `Show the elections of a namespace on a web page: the leader, its epoch, the remaining time of the lease,
and the last terms. Jobs have a section of their own, with their next run and their last ones.
The page updates itself, and changes nothing. Without a viewer, Redis gets no commands.

Without a NAME it shows all jobs, and all elections that have had a leader. For this the Redis user needs
permission to SCAN. The command scans all keys of the server repeatedly, for at most a twentieth of the time.

Open the page with the machine's IP address or as localhost. Other host names are refused, so that other
web sites cannot read the page. It has no login: use a proxy with one to show it to others. If the proxy
keeps the Host header, as an Ingress does, give the page's host name to --allow-host.`,
		Example: `  redlock ui -n prod
  redlock ui -n prod billing nightly --listen 127.0.0.1:9000
  redlock ui -A --listen :8080 --allow-host redlock.example.com`,
		Annotations: traits(isConfigurable),
		RunE: func(cmd *cobra.Command, args []string) error {
			hosts, err := web.ParseHosts(allowed)
			if err != nil {
				return exit.UsageError(fmt.Errorf("--allow-host %w", err))
			}
			c, err := g.redis.OpenWithoutPing(g.log) // The page says which nodes do not answer.
			if err != nil {
				return exit.UsageError(err)
			}
			defer c.Close()
			u, err := ui.New(ui.Config{Manager: c.Manager, Nodes: c.Nodes, Namespace: g.namespace, Names: args, AllNamespaces: all, Hosts: hosts})
			if err != nil {
				return exit.UsageError(err)
			}
			l, err := net.Listen("tcp", listen)
			if err != nil {
				return fmt.Errorf("--listen is %q: %w", listen, err)
			}
			defer runner.ReapInContainer()()
			g.log.Info("Serving", "address", l.Addr().String())
			return u.Run(cmd.Context(), l)
		},
	}
	cmd.Flags().BoolVarP(&all, "all-namespaces", "A", false, "show all namespaces")
	cmd.Flags().StringVar(&listen, "listen", "127.0.0.1:8080", "`address` to listen on")
	cmd.Flags().StringArrayVar(&allowed, "allow-host", nil, "host `names` under which the page is served, besides localhost and IP addresses")
	return cmd
}
