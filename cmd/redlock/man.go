package main

import (
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
)

func newManCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "man DIR",
		Short:   "Write manual pages to a directory",
		Example: `  redlock man /usr/local/share/man/man1`,
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := writeManPages(cmd.Root(), args[0]); err != nil {
				return fmt.Errorf("the manual pages cannot be written: %w", err)
			}
			return nil
		},
	}
}

func writeManPages(root *cobra.Command, dir string) error {
	header := &doc.GenManHeader{Title: "REDLOCK", Section: "1", Source: root.Version}
	// GenManTree skips the help topics below the command that it is given.
	trees := []*cobra.Command{root}
	for _, cmd := range root.Commands() {
		if cmd.IsAdditionalHelpTopicCommand() {
			trees = append(trees, cmd)
		}
	}
	for _, cmd := range trees {
		cmd.DisableAutoGenTag = true // The date in that tag would change the pages daily.
		if err := doc.GenManTree(cmd, header, dir); err != nil {
			return err
		}
	}
	return nil
}
