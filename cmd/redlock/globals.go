package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/go-logr/logr"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/conn"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/locate"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/scan"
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

	stderr   *watchedPipe // stderr hides passwords, which os.Stderr does not.
	prepared bool         // prepare has found the command line valid.
	log      logr.Logger
	level    slog.LevelVar // A subcommand can change the level after log is made.

	signals *signalRouter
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
	flags, known := settingsOf(cmd), settingsOf(cmd.Root().Commands()...)
	if err := g.redis.CheckCommandLine(flags); err != nil {
		return err
	}
	if err := readVariables(flags); err != nil {
		return err
	}
	g.redis.PreferPasswordVariables(flags)
	if g.config != "" {
		if err := readConfig(flags, known, g.config); err != nil {
			return fmt.Errorf("--config is %q: %w", g.config, err)
		}
	}
	if err := cmp.Or(checkSizes(cmd, args), checkName("--namespace or REDLOCK_NAMESPACE", g.namespace), checkValues(cmd.Flags())); err != nil {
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
	// A single run does not log unknown variables, because cron would mail the line.
	if unknown := unknownVariables(known); len(unknown) > 0 && !flags.Changed("once") && !flags.Changed("no-wait") {
		g.log.Info("Ignoring variables that are no settings", "variables", unknown)
	}
	if cmd.Name() != "run" { // run passes all signals on to its command.
		endAtNextSignal(cmd.Context())
	}
	if cmd.Name() == cobra.ShellCompRequestCmd {
		dropCompletionErrors(cmd)
	}
	g.prepared = true
	return nil
}

// open connects to Redis. The caller closes the connection.
func (g *globals) open(ctx context.Context) (*conn.Connection, error) {
	c, err := g.redis.Open(ctx, g.log)
	if err != nil && !errors.Is(err, conn.ErrUnreachable) {
		return nil, usageError(err)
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

// warn logs a warning at any log level.
func (g *globals) warn(text string) {
	_ = logr.ToSlogHandler(g.log).Handle(context.Background(), slog.NewRecord(time.Now(), slog.LevelWarn, text, 0))
}

// openFor is open for a command that takes one name. It checks the name first, and returns what find makes of it.
func (g *globals) openFor(ctx context.Context, name string) (*conn.Connection, scan.Name, error) {
	if _, err := candidate.NewKeys(g.namespace, name); err != nil {
		return nil, scan.Name{}, usageError(err)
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
