package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"github.com/go-logr/logr"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/conn"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/interrupt"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/locate"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/output"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/scan"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/settings"
	"github.com/ndyakov/go-redlock/internal/candidate"
)

// globals has the flags that all subcommands share. Each subcommand has its own file with a constructor, newXCommand(g
// *globals), which newRootCommand calls.
type globals struct {
	redis     conn.Flags
	namespace string
	config    string
	logLevel  string
	logFormat string

	stderr   *interrupt.Pipe // stderr hides passwords, which os.Stderr does not.
	prepared bool            // prepare has found the command line valid.
	log      logr.Logger
	level    slog.LevelVar // A subcommand can change the level after log is made.

	signals *interrupt.Router
}

func (g *globals) addTo(flags *pflag.FlagSet) {
	g.redis.AddTo(flags)
	flags.StringVarP(&g.namespace, "namespace", "n", "", "`namespace` of the election or job")
	flags.StringVar(&g.config, "config", "", "`file` with settings, in YAML")
	flags.StringVar(&g.logLevel, "log-level", "info", "what is logged to standard error: error, info or debug")
	flags.StringVar(&g.logFormat, "log-format", "text", "text or json")
}

// prepare completes the flags from the environment and the configuration file. It runs before every subcommand.
func (g *globals) prepare(cmd *cobra.Command, args []string) error {
	flags, known := configurableFlags(cmd), configurableFlags(cmd.Root().Commands()...)
	if err := g.redis.CheckCommandLine(flags); err != nil {
		return err
	}
	if err := settings.ReadVariables(flags); err != nil {
		return err
	}
	g.redis.PreferPasswordVariables(flags)
	if g.config != "" {
		if err := settings.ReadConfig(flags, known, g.config); err != nil {
			return fmt.Errorf("--config is %q: %w", g.config, err)
		}
	}
	if err := g.checkInput(cmd, args); err != nil {
		return err
	}
	if err := g.setLogLevel(g.logLevel); err != nil {
		return err
	}
	options := &slog.HandlerOptions{Level: &g.level}
	switch strings.ToLower(g.logFormat) {
	case "text":
		g.log = logr.FromSlogHandler(slog.NewTextHandler(cmd.ErrOrStderr(), options))
	case "json":
		g.log = logr.FromSlogHandler(slog.NewJSONHandler(cmd.ErrOrStderr(), options))
	default:
		return fmt.Errorf("--log-format is %q: it can be text or json", g.logFormat)
	}
	if unknown := settings.UnknownVariables(known); len(unknown) > 0 && !isStartedByCron(flags) {
		g.log.Info("Ignoring variables that are not settings", "variables", unknown)
	}
	if !hasTrait(cmd, runsCommand) {
		interrupt.EndAtNextSignal(cmd.Context())
	}
	if cmd.Name() == cobra.ShellCompRequestCmd { // cobra creates this command, so it cannot have a trait.
		dropCompletionErrors(cmd)
	}
	g.prepared = true
	return nil
}

func (g *globals) checkInput(cmd *cobra.Command, args []string) error {
	names := args
	if hasTrait(cmd, runsCommand) {
		names = args[:min(1, len(args))]
	}
	return cmp.Or(
		settings.CheckSizes(cmd.Flags(), names),
		settings.CheckName("--namespace or REDLOCK_NAMESPACE", g.namespace),
		settings.CheckValues(cmd.Flags()),
	)
}

// open connects to Redis. The caller closes the connection.
func (g *globals) open(ctx context.Context) (*conn.Connection, error) {
	c, err := g.redis.Open(ctx, g.log)
	if err != nil && !errors.Is(err, conn.ErrUnreachable) {
		return nil, exit.UsageError(err)
	}
	return c, err
}

func (g *globals) setLogLevel(name string) error {
	level, ok := map[string]slog.Level{"error": slog.LevelError, "info": slog.LevelInfo, "debug": slog.LevelDebug}[strings.ToLower(name)]
	if !ok {
		return fmt.Errorf("--log-level is %q: it can be error, info or debug", name)
	}
	g.level.Set(level)
	return nil
}

// openFor is open for a command that takes one name. It checks the name first, and returns what find makes of it.
func (g *globals) openFor(ctx context.Context, name string) (*conn.Connection, scan.Name, error) {
	if _, err := candidate.NewKeys(g.namespace, name); err != nil {
		return nil, scan.Name{}, exit.UsageError(err)
	}
	c, err := g.open(ctx)
	if err != nil {
		return nil, scan.Name{}, err
	}
	return c, g.find(ctx, c, name), nil
}

// find returns the election or job that an argument names. The argument may include the namespace, as in alerts and logs.
func (g *globals) find(ctx context.Context, c *conn.Connection, name string) scan.Name {
	return locate.Find(ctx, c.Manager, c.Nodes, scan.Name{Namespace: g.namespace, Name: name})
}

// addOutputFlag adds --output to a subcommand.
func addOutputFlag(cmd *cobra.Command, format *output.Format) {
	cmd.Flags().StringVarP((*string)(format), "output", "o", "table", "table, wide, json or yaml")
	completeFlag(cmd, "output", output.Formats...)
}

// candidateKeys returns the keys of an election in which this process takes part.
func (g *globals) candidateKeys(name string) (candidate.Keys, error) {
	keys, err := candidate.NewKeys(g.namespace, name)
	if err = cmp.Or(err, settings.CheckName("NAME", name)); err != nil {
		return keys, exit.UsageError(err)
	}
	before, after, cut := strings.Cut(name, "/")
	switch {
	case !cut || before == "" || g.namespace != "" && g.namespace != before:
	case output.HasPassword(name): // The other warning would cut the password into parts that cannot be hidden.
		output.Warn(g.log, "NAME seems to contain a password, and is stored in Redis: the Redis address belongs in REDLOCK_REDIS")
	default:
		output.Warn(g.log, fmt.Sprintf("%q and %q with -n %q are different elections: use the same form on all machines", name, after, before))
	}
	return keys, nil
}
