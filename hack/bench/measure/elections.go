package measure

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/hack/bench/contender"
	"github.com/ndyakov/go-redlock/hack/bench/servers"
)

// elections makes this process the only candidate in Count elections. The terms begin before the round and end after it, so that
// profiles show only the cost of leading.
type elections struct {
	task      Task
	candidate contender.Candidate
	terms     []func() bool      // each reports whether it lasts
	begun     map[string]float64 // measured before the round
	stop      context.CancelFunc
	running   sync.WaitGroup
}

func startElections(ctx context.Context, t Task) (Measurement, error) {
	c, err := contender.OpenCandidate(t.Contender, t.Settings)
	if err != nil {
		return nil, err
	}
	warmUp(t.Count, func(name string) error { return c.Lead(ctx, name, func(func() bool) {}) })
	campaign, stop := context.WithCancel(context.WithoutCancel(ctx))
	e := &elections{task: t, candidate: c, stop: stop}
	terms := make(chan func() bool, t.Count)
	memory, goroutines := liveMemory(), runtime.NumGoroutine()

	waiting, giveUp := context.WithTimeout(ctx, t.Patience)
	defer giveUp()
	begin := time.Now()
	for i := range t.Count {
		e.running.Go(func() { // a failure counts as not begun, or as lost
			_ = c.Lead(campaign, fmt.Sprint("election-", i), func(leads func() bool) {
				terms <- leads
				<-campaign.Done()
			})
		})
	}
	for len(e.terms) < t.Count && waiting.Err() == nil {
		select {
		case leads := <-terms:
			e.terms = append(e.terms, leads)
		case <-waiting.Done():
		}
	}
	if len(e.terms) == 0 {
		return nil, errors.Join(errors.New("no term began"), e.Close())
	}
	e.begun = map[string]float64{"elections": float64(t.Count), "never begun": float64(t.Count - len(e.terms))}
	if len(e.terms) == t.Count {
		e.begun["all begun"] = float64(time.Since(begin))
	}
	time.Sleep(t.Renew) // what the first renewal leaves behind counts as memory
	e.begun["memory"] = (liveMemory() - memory) / float64(t.Count)
	e.begun["goroutines"] = float64(runtime.NumGoroutine()-goroutines) / float64(t.Count)
	return e, nil
}

func (e *elections) Round(ctx context.Context) (Result, error) {
	before, known := servers.CPUTime(e.task.ServerPIDs)
	begin, cpu := time.Now(), cpuTime()
	select {
	case <-time.After(e.task.Window):
	case <-ctx.Done():
		return Result{}, ctx.Err()
	}
	values, seconds := maps.Clone(e.begun), time.Since(begin).Seconds()
	values["cpu"] = float64(cpuTime()-cpu) / seconds
	if after, stillKnown := servers.CPUTime(e.task.ServerPIDs); known && stillKnown {
		values["server cpu"] = float64(after-before) / seconds
	}
	values["lost"] = 0
	for _, leads := range e.terms {
		if !leads() {
			values["lost"]++
		}
	}
	return Result{Values: values}, nil
}

func (e *elections) Close() error {
	e.stop()
	e.running.Wait()
	return e.candidate.Close()
}

// succession measures handovers between Count candidates of one election, each with connections of its own.
func succession(ctx context.Context, t Task) (_ Result, err error) {
	var holders []holder
	for range t.Count {
		c, failed := contender.OpenCandidate(t.Contender, t.Settings)
		if failed != nil {
			return Result{}, failed
		}
		defer func() { err = errors.Join(err, c.Close()) }()
		holders = append(holders, func(ctx context.Context, work func()) error {
			return c.Lead(ctx, "handover", func(func() bool) { work() })
		})
	}
	r := startRelay(ctx, t, holders)
	defer r.stop()
	if err := r.warmUp(); err != nil {
		return Result{}, err
	}
	samples, err := r.measure()
	return Result{Samples: map[string][]float64{"handover": samples}}, err
}
