// Package measure measures one contender in one scenario, in a child process. Every contender has its own process, and so its own
// CPU time, memory and goroutines.
package measure

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/redis/go-redis/v9/logging"

	"github.com/ndyakov/go-redlock/hack/bench/contender"
)

// Task says what is measured.
type Task struct {
	Kind      string // see kinds
	Contender string
	contender.Settings

	Count    int           // goroutines, waiters, candidates, elections, jobs, or requests a second
	Repeat   int           // how often at most, where it is counted
	Window   time.Duration // how long
	Hold     time.Duration // how long a lease is held before it is handed over
	Idle     time.Duration // how long the commands of an idle contender are counted
	Patience time.Duration // how long terms, jobs or requests may take to begin
	Bound    time.Duration // what has not been measured after it has failed
	Profile  string        // where profiles of the rounds are written, if anywhere

	ServerPIDs []int // whose CPU time is measured
	Fault      Fault // of the first of these servers
}

// Result is what was measured in one round.
type Result struct {
	Values  map[string]float64   `json:",omitempty"` // by name
	Samples map[string][]float64 `json:",omitempty"` // in nanoseconds, by name
}

// Measurement can measure repeatedly.
type Measurement interface {
	Round(ctx context.Context) (Result, error)
	Close() error
}

// kinds are the kinds of measurements.
var kinds = map[string]func(context.Context, Task) (Measurement, error){
	"pairs":      startPairs,
	"handover":   inOne(handover),
	"busy":       inOne(busy),
	"elections":  startElections,
	"renewals":   inOne(renewalsAndHandovers),
	"cron":       inOne(cronTick),
	"cron-set":   inOne(cronSet),
	"succession": inOne(succession),
}

// oneRound is a measurement that starts anew in each round.
type oneRound func(context.Context) (Result, error)

func inOne(run func(context.Context, Task) (Result, error)) func(context.Context, Task) (Measurement, error) {
	return func(_ context.Context, t Task) (Measurement, error) {
		return oneRound(func(ctx context.Context) (Result, error) { return run(ctx, t) }), nil
	}
}

func (r oneRound) Round(ctx context.Context) (Result, error) { return r(ctx) }
func (r oneRound) Close() error                              { return nil }

// Serve reads a task from in, and writes an empty result when it is ready. Then it writes a result for each line that it reads,
// until in ends.
func Serve(in io.Reader, out io.Writer) (err error) {
	logging.Disable()
	decoder, encoder := json.NewDecoder(in), json.NewEncoder(out)
	var t Task
	if err := decoder.Decode(&t); err != nil {
		return err
	}
	start, known := kinds[t.Kind]
	if !known {
		return fmt.Errorf("no measurement is called %q", t.Kind)
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	turns := make(chan struct{})
	go func() {
		defer close(turns)
		defer cancel() // nobody waits for the result
		for {
			var turn bool
			if decoder.Decode(&turn) != nil {
				return
			}
			turns <- struct{}{}
		}
	}()

	m, err := within(ctx, t, func(ctx context.Context) (Measurement, error) { return start(ctx, t) })
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, m.Close()) }()
	endProfiles, err := startProfiles(t.Profile)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, endProfiles()) }()
	if err := encoder.Encode(Result{}); err != nil {
		return err
	}
	for range turns {
		result, err := within(ctx, t, m.Round)
		if err != nil {
			return err
		}
		if err := encoder.Encode(result); err != nil {
			return err
		}
	}
	return nil
}

func within[T any](ctx context.Context, t Task, do func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, t.Bound)
	defer cancel()
	return do(ctx)
}
