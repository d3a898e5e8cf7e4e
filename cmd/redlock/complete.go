package main

import (
	"context"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/scan"
)

// completeName returns all names of the namespace, to complete NAME in the shell.
func (g *globals) completeName(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	return g.complete(cmd, args, scan.Election|scan.Job|scan.Group)
}

// completeJob is completeName for jobs only.
func (g *globals) completeJob(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	return g.complete(cmd, args, scan.Job)
}

func (g *globals) complete(cmd *cobra.Command, args []string, wanted scan.Kind) (names []string, _ cobra.ShellCompDirective) {
	if len(args) > 0 || g.prepare(cmd, nil) != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	g.redis.DropRepeated() // when it completes, cobra parses the flags twice
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	c, err := g.open(ctx)
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	defer c.Close()
	add := func(found scan.Name, kind scan.Kind) {
		if kind&wanted != 0 {
			names = append(names, found.Name)
		}
	}
	for _, n := range c.Nodes {
		_ = scan.Find(ctx, n.Client, g.namespace, add) // some are better than none
	}
	slices.Sort(names)
	return slices.Compact(names), cobra.ShellCompDirectiveNoFileComp
}

// completeFlag sets the values with which the shell completes a flag.
func completeFlag(cmd *cobra.Command, flag string, values ...string) {
	if err := cmd.RegisterFlagCompletionFunc(flag, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp)); err != nil {
		panic(err) // the flag does not exist
	}
}
