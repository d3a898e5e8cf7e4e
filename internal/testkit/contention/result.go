package contention

import (
	"fmt"
	"math"
	"slices"
	"sync"
	"time"
)

// Result is what the programs of one Load have experienced.
type Result struct {
	Waits      []Wait   // Each piece of work that was done has one.
	Failures   []error  // Each of these has cost a piece of work.
	Violations []string // Work has overlapped, or an epoch has not grown.
}

// Wait is the time before a piece of work began.
type Wait struct {
	Due  time.Time
	Took time.Duration
}

// Share returns the share of the work that was done.
func (r Result) Share() float64 {
	return float64(len(r.Waits)) / float64(max(len(r.Waits)+len(r.Failures), 1))
}

// Percentile returns a percentile of the waits of the work that was due since a time.
func (r Result) Percentile(percent int, since time.Time) time.Duration {
	var waits []time.Duration
	for _, w := range r.Waits {
		if !w.Due.Before(since) {
			waits = append(waits, w.Took)
		}
	}
	if len(waits) == 0 {
		return math.MaxInt64
	}
	slices.Sort(waits)
	return waits[(len(waits)-1)*percent/100]
}

func (r Result) String() string {
	text := fmt.Sprintf("%d done (%.1f%%)", len(r.Waits), 100*r.Share())
	for _, percent := range []int{50, 90, 100} {
		text += fmt.Sprintf(", %d%% within %v", percent, r.Percentile(percent, time.Time{}).Round(time.Millisecond))
	}
	if len(r.Failures) > 0 {
		text += fmt.Sprintf("; first failure: %v", r.Failures[0])
	}
	return text
}

// recorder collects a Result. It is safe for concurrent use.
type recorder struct {
	mu     sync.Mutex
	result Result
	leases map[int]lease
}

// lease is what the recorder knows of the work under one key.
type lease struct {
	working   int
	epoch     uint64
	freeSince time.Time
}

func newRecorder() *recorder { return &recorder{leases: make(map[int]lease)} }

// begin records work that was due at this time. The zero Time means when the work before it ended.
func (r *recorder) begin(key int, epoch uint64, due time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	l := r.leases[key]
	if l.working > 0 || epoch != 0 && epoch <= l.epoch {
		r.result.Violations = append(r.result.Violations,
			fmt.Sprintf("epoch %d follows %d, and %d others work", epoch, l.epoch, l.working))
	}
	if due.IsZero() {
		due = l.freeSince
	}
	if !due.IsZero() {
		r.result.Waits = append(r.result.Waits, Wait{due, time.Since(due)})
	}
	r.leases[key] = lease{working: l.working + 1, epoch: epoch}
}

func (r *recorder) end(key int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	l := r.leases[key]
	r.leases[key] = lease{working: l.working - 1, epoch: l.epoch, freeSince: time.Now()}
}

// fail records err, unless it is nil.
func (r *recorder) fail(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil {
		r.result.Failures = append(r.result.Failures, err)
	}
}
