package scenario

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ndyakov/go-redlock/hack/bench/contender"
	"github.com/ndyakov/go-redlock/hack/bench/measure"
	"github.com/ndyakov/go-redlock/hack/bench/report"
	"github.com/ndyakov/go-redlock/hack/bench/servers"
)

// run is a running scenario.
type run struct {
	*Scenario
	size     Size
	at       *topology
	names    []string
	children map[string]*child // those that stay from round to round
	measured map[string]*report.Measured
	failures map[string]string // of the contenders
	load     string            // of the machine, before
	versions []string          // of the stores
}

// Run measures all contenders of a scenario: each once per round, in changing order. The error is about the measurement. Errors
// of contenders are in their results.
func (s *Scenario) Run(ctx context.Context, size Size) (_ *report.Scenario, err error) {
	at, err := s.start(ctx)
	if err != nil {
		return nil, err
	}
	defer at.close()
	r := &run{
		Scenario: s, size: size, at: at, load: report.Load(), names: s.Chosen(size),
		children: make(map[string]*child), measured: make(map[string]*report.Measured), failures: make(map[string]string),
	}
	defer func() {
		for name, c := range r.children {
			if ended := c.end(); ended != nil && ctx.Err() == nil {
				err = errors.Join(err, fmt.Errorf("end %s: %w", name, ended))
			}
		}
	}()
	for _, name := range r.names {
		r.measured[name] = &report.Measured{Samples: make(map[string][]float64)}
	}
	for range s.rounds(size) {
		for _, i := range rand.Perm(len(r.names)) {
			if err := r.measure(ctx, r.names[i]); err != nil {
				return nil, err
			}
		}
	}
	return r.report(), nil
}

// measure adds one round of one contender.
func (r *run) measure(ctx context.Context, name string) error {
	t := r.Task(r.size)
	t.Contender, t.Count = name, cmp.Or(r.Fewer[name], t.Count)
	if r.Stores == nil {
		t.Addrs, t.Direct = r.at.addrs, r.at.nodes[0].Addr
	} else {
		store, err := servers.StartStore(ctx, r.Stores[name])
		if err != nil {
			return err
		}
		defer store.Close()
		t.Addrs, t.Token, t.CAFile, t.ServerPIDs = []string{store.Addr}, store.Token, store.CAFile, store.PIDs
		r.versions = append(r.versions, store.Versions...)
	}
	c, err := r.childFor(ctx, t)
	var result measure.Result
	if err == nil {
		if result, err = c.round(); err != nil {
			delete(r.children, name) // it has ended
		} else if !r.Turns {
			delete(r.children, name)
			err = c.end()
		}
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	m := r.measured[name]
	if err != nil {
		r.failures[name] = err.Error()
		m.Values = append(m.Values, nil) // keeps the place of the round
		return nil
	}
	m.Values = append(m.Values, result.Values)
	for key, samples := range result.Samples {
		m.Samples[key] = append(m.Samples[key], samples...)
	}
	return nil
}

// childFor returns the existing child, or a new one with empty servers.
func (r *run) childFor(ctx context.Context, t measure.Task) (*child, error) {
	name := t.Contender
	if c := r.children[name]; c != nil {
		return c, nil
	}
	if err := r.at.flush(ctx); err != nil {
		return nil, err
	}
	if r.size.Profiles != "" {
		t.Profile = filepath.Join(r.size.Profiles, r.Name+"-"+strings.NewReplacer("/", "-", ", ", "-", " ", "-").Replace(name))
	}
	c, err := startChild(ctx, t)
	if err == nil {
		r.children[name] = c
	}
	return c, err
}

func (r *run) report() *report.Scenario {
	result := &report.Scenario{
		Name: r.Name, Title: r.Title, About: r.About, Date: report.Today(), Load: r.load, Rounds: r.rounds(r.size), Columns: r.Columns,
	}
	if len(r.versions) > 0 { // not in the environment, so that other scenarios run without these programs
		slices.Sort(r.versions)
		result.About += " With " + strings.Join(slices.Compact(r.versions), " and ") + "."
	}
	floor := r.measured[cmp.Or(r.Floor, contender.Floor)]
	if floor == nil {
		floor = new(report.Measured)
	}
	for _, name := range r.names {
		result.Contenders = append(result.Contenders, &report.Contender{
			Name:    name,
			Error:   r.failures[name],
			Metrics: report.Metrics(r.Columns, *r.measured[name], *floor),
			Rounds:  r.measured[name].Values,
		})
	}
	return result
}
