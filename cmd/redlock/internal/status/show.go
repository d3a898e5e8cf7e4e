package status

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/output"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/scan"
)

// Printer says where and how to show a status.
type Printer struct {
	Format         output.Format
	Stdout, Stderr io.Writer
}

// ShowOne shows an election, a job, or a group of shards.
func (r *Reader) ShowOne(ctx context.Context, p Printer, n scan.Name) error {
	s, err := r.Read(ctx, n.Namespace, n.Name)
	if err != nil {
		return err
	}
	if s.Group = scan.ReadMembers(ctx, r.answering(), n); s.Group != nil {
		wanted := make([]scan.Name, s.Group.Shards)
		for i := range wanted {
			wanted[i] = scan.Name{Namespace: n.Namespace, Name: fmt.Sprint(n.Name, "/", i)}
		}
		if s.Shards, err = r.readAll(ctx, wanted); err != nil {
			return err
		}
	}
	if s.isUnknown() && !p.Format.IsTable() {
		fmt.Fprint(p.Stderr, UnknownNameLine(n.Namespace, n.Name))
	}
	return p.Format.Write(p.Stdout, s, func(w io.Writer, wide bool) {
		if s.isUnknown() {
			fmt.Fprint(w, UnknownNameLine(n.Namespace, n.Name))
		} else {
			writeStatus(w, columns{wide: wide}, s)
		}
		switch {
		case s.Group != nil:
			writeGroup(w, columns{wide: wide}, s)
			r.writeSilentNodes(w)
		case s.isJob && !s.LastRun.IsRunning: // No node should have the lease of an idle job.
			r.writeSilentNodes(w)
		default:
			writeNodes(w, s.Nodes)
		}
	})
}

// ShowList shows everything in a namespace, which may be scan.All.
func (r *Reader) ShowList(ctx context.Context, p Printer, namespace string) error {
	found, complete, err := r.find(ctx, namespace, MaxScanTime)
	if err != nil {
		return err
	}
	sorted := slices.SortedFunc(maps.Keys(found), scan.Compare)
	list, err := r.readAll(ctx, slices.DeleteFunc(sorted, func(n scan.Name) bool { return found[n] == scan.Group }))
	if err != nil {
		return err
	}
	list = slices.DeleteFunc(list, func(s Election) bool { return s.isForgotten || s.isUnknown() && found[s.name()] == scan.Control })
	if !complete {
		fmt.Fprintf(p.Stderr, "redlock: there may be more elections than these %d: name the one that you want to see\n", len(list))
	}
	return p.Format.Write(p.Stdout, list, func(w io.Writer, wide bool) {
		rows := r.inGroups(ctx, list, found)
		writeStatus(w, columns{namespace == scan.All, wide}, rows...)
		if len(rows) == 0 && complete {
			fmt.Fprint(w, output.Line(r.describeElsewhere(ctx)))
		}
		r.writeSilentNodes(w)
	})
}
