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
	"sync"

	"github.com/ndyakov/go-redlock/hack/bench/measure"
	"github.com/ndyakov/go-redlock/hack/bench/report"
	"github.com/ndyakov/go-redlock/hack/bench/servers"
)

// run is a running scenario.
type run struct {
	*Scenario
	size     Size
	shared   *servers.Store    // of all turns
	children map[string]*child // those that stay from round to round

	mu       sync.Mutex // guards the rest while contenders run side by side
	measured map[string]*report.Measured
	failures map[string]string // of the contenders
	versions []string          // of the stores
}

// Run measures all contenders of a scenario: each once per round, in changing order. The error is about the measurement. Errors
// of contenders are in their results.
func (s *Scenario) Run(ctx context.Context, size Size) (_ *report.Scenario, err error) {
	r := &run{
		Scenario: s, size: size,
		children: make(map[string]*child), measured: make(map[string]*report.Measured), failures: make(map[string]string),
	}
	result := report.Begin(s.Name, s.rounds(size), s.Columns)
	if s.Turns {
		if r.shared, err = servers.StartStore(ctx, s.storeOf("")); err != nil {
			return nil, err
		}
		defer r.shared.Close()
	}
	defer func() {
		for name, c := range r.children {
			if ended := c.end(); ended != nil && ctx.Err() == nil {
				err = errors.Join(err, fmt.Errorf("end %s: %w", name, ended))
			}
		}
	}()
	names := s.Chosen(size)
	for _, name := range names {
		r.measured[name] = &report.Measured{Samples: make(map[string][]float64)}
	}
	for range s.rounds(size) {
		if err := r.round(ctx, names); err != nil {
			return nil, err
		}
	}
	result.Servers = slices.Compact(slices.Sorted(slices.Values(r.versions)))
	floor := cmp.Or(r.measured[s.Floor], new(report.Measured))
	for _, name := range names {
		metrics := report.Metrics(s.Columns, *r.measured[name], *floor)
		result.Contenders = append(result.Contenders, &report.Contender{Name: name, Error: r.failures[name], Metrics: metrics})
	}
	return result, nil
}

// round adds one round of each contender.
func (r *run) round(ctx context.Context, names []string) error {
	var together []string
	for _, i := range rand.Perm(len(names)) {
		if slices.Contains(r.SideBySide, names[i]) {
			together = append(together, names[i])
		} else if err := r.measure(ctx, names[i]); err != nil {
			return err
		}
	}
	errs := make([]error, len(together))
	var measuring sync.WaitGroup
	for i, name := range together {
		measuring.Go(func() { errs[i] = r.measure(ctx, name) })
	}
	measuring.Wait()
	return cmp.Or(errs...)
}

// measure adds one round of one contender.
func (r *run) measure(ctx context.Context, name string) error {
	store := r.shared
	if store == nil {
		var err error
		if store, err = servers.StartStore(ctx, r.storeOf(name)); err != nil {
			return err
		}
		defer store.Close()
	}
	t := r.Task(r.size)
	t.Contender, t.Count = name, cmp.Or(r.Fewer[name], t.Count)
	t.Addr, t.Nodes, t.Token, t.CAFile, t.ServerPIDs = store.Addr, store.Nodes, store.Token, store.CAFile, store.PIDs
	result, err := r.askChild(ctx, t)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.versions = append(r.versions, store.Versions...)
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

// askChild runs one round in a child. Only a child that takes turns stays for the next.
func (r *run) askChild(ctx context.Context, t measure.Task) (measure.Result, error) {
	c, err := r.takeChild(ctx, t)
	if err != nil {
		return measure.Result{}, err
	}
	result, err := c.round()
	if err != nil { // the child has ended
		return result, err
	}
	if !r.Turns {
		return result, c.end()
	}
	r.children[t.Contender] = c
	return result, nil
}

// takeChild returns the child that has stayed, or a new one.
func (r *run) takeChild(ctx context.Context, t measure.Task) (*child, error) {
	name := t.Contender
	if c := r.children[name]; c != nil {
		delete(r.children, name)
		return c, nil
	}
	if r.size.Profiles != "" {
		t.Profile = filepath.Join(r.size.Profiles, r.Name+"-"+strings.NewReplacer("/", "-", ", ", "-", " ", "-").Replace(name))
	}
	return startChild(ctx, t)
}
