package main

import (
	"context"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/scan"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/status"
)

// completeName returns all names of the namespace, to complete NAME in the shell.
func (g *globals) completeName(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	return g.complete(cmd, args, scan.Election|scan.Job|scan.Group)
}

// completeJob is completeName for jobs only.
func (g *globals) completeJob(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	return g.complete(cmd, args, scan.Job)
}

func (g *globals) complete(cmd *cobra.Command, args []string, wanted scan.Kind) ([]string, cobra.ShellCompDirective) {
	if len(args) > 0 || g.prepare(cmd, nil) != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	g.redis.DropRepeated() // During completion, cobra parses the flags twice.
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	c, err := g.open(ctx)
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	defer c.Close()
	found := make(map[scan.Name]scan.Kind)
	add := func(n scan.Name, kind scan.Kind) { found[n] |= kind }
	for _, n := range c.Nodes {
		_ = scan.Find(ctx, n.Client, g.namespace, add) // After an error, some names are better than none.
	}
	return status.NamesOf(ctx, c.Manager, found, wanted), cobra.ShellCompDirectiveNoFileComp
}

// completeFlag sets the values with which the shell completes a flag.
func completeFlag(cmd *cobra.Command, flag string, values ...string) {
	if err := cmd.RegisterFlagCompletionFunc(flag, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp)); err != nil {
		panic(err) // The flag does not exist.
	}
}

// dropCompletionErrors changes cobra's hidden command for completion. Its errors quote all arguments, and go straight to os.Stderr,
// which the shell discards anyway.
func dropCompletionErrors(cmd *cobra.Command) {
	complete := cmd.Run
	cmd.Run = func(cmd *cobra.Command, args []string) {
		stderr := os.Stderr
		defer func() { os.Stderr = stderr }()
		os.Stderr = nil // A write to a nil file fails, and prints nothing.
		complete(cmd, args)
	}
}
