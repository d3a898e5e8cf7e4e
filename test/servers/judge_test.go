//go:build servers

package servers

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/terms"
)

// resource is a protected resource: it stores the highest epoch.
type resource struct {
	mu      sync.Mutex
	highest uint64
	noFloor bool
}

func (r *resource) floor(context.Context) (uint64, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.noFloor {
		return 0, nil
	}
	return r.highest, nil
}

// accept takes the first write of a term.
func (r *resource) accept(epoch uint64) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if epoch <= r.highest {
		return fmt.Errorf("a term begins with epoch %d after %d was seen", epoch, r.highest)
	}
	r.highest = epoch
	return nil
}

const (
	// lookInterval is the time between two reads of the judge.
	lookInterval = 2 * time.Millisecond

	// calmInterval is the time between two reads above which the machine counts as busy.
	calmInterval = 5 * lookInterval

	// glanceInterval replaces lookInterval in tests that watch many contests for a long time. A read may be as late as with that.
	glanceInterval = 20 * time.Millisecond
)

// judge reads the state of all candidates of a contest repeatedly.
type judge struct {
	glances bool // it reads every glanceInterval

	mu       sync.Mutex
	terms    []term
	overlaps []span // more than one led
	gaps     []span // nobody led, after the first term had begun
	stalls   []span // nobody looked: the machine was busy
	leaders  int    // at the last look
	faults   []string
}

// term is the time in which a candidate was observed to lead.
type term = terms.Term

type span struct{ from, to time.Time }

func (s span) length() time.Duration { return s.to.Sub(s.from) }

func (j *judge) interval() time.Duration {
	if j.glances {
		return glanceInterval
	}
	return lookInterval
}

// start reads until the test ends, and then calls verify.
func (j *judge) start(t *testing.T, candidates func() []*candidate, verify func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	t.Cleanup(func() { cancel(); <-done; verify() })
	go func() { defer close(done); j.watch(ctx, candidates) }()
}

// await waits until ok returns true. It returns false if that is later than within after begin.
func (j *judge) await(begin time.Time, within time.Duration, ok func() bool) bool {
	for ; !ok(); time.Sleep(j.interval()) {
		if j.since(begin) > within {
			return false
		}
	}
	return true
}

// watch reads until ctx ends.
func (j *judge) watch(ctx context.Context, candidates func() []*candidate) {
	last := time.Now()
	for ticker := time.NewTicker(j.interval()); ; {
		select {
		case <-ticker.C:
			j.observe(candidates())
			j.looked(last)
			last = time.Now()
		case <-ctx.Done():
			ticker.Stop()
			return
		}
	}
}

// observe reads all candidates twice. A candidate that has the same epoch both times has led in between.
func (j *judge) observe(candidates []*candidate) {
	begin := time.Now()
	first := make([]uint64, len(candidates))
	for i, c := range candidates {
		first[i] = c.epoch()
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	leaders := 0
	for i, c := range candidates {
		if first[i] != 0 && c.epoch() == first[i] {
			leaders++
			j.led(c.name, first[i], begin)
		}
	}
	now := time.Now()
	switch {
	case leaders > 1:
		j.overlaps = extend(j.overlaps, j.leaders > 1, span{begin, now})
	case leaders == 0 && len(j.terms) > 0:
		j.gaps = extend(j.gaps, j.leaders == 0, span{begin, now})
	}
	j.leaders = leaders
}

// looked records the time since the last read.
func (j *judge) looked(last time.Time) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if s := (span{last, time.Now()}); s.length()-j.interval() > calmInterval-lookInterval {
		j.stalls = append(j.stalls, s)
	}
}

// since returns the time since t, without the time in which the machine was busy. Time limits apply to this value.
func (j *judge) since(begin time.Time) time.Duration {
	passed := time.Since(begin)
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, s := range j.stalls {
		if s.to.After(begin) {
			passed -= s.length() - calmInterval
		}
	}
	return passed
}

// wasBusy reports whether the machine was busy for so long that a lease of a few seconds may have been lost.
func (j *judge) wasBusy(since time.Time) bool {
	const patience = 300 * time.Millisecond
	return time.Since(since)-j.since(since) > patience
}

func (j *judge) led(who string, epoch uint64, now time.Time) {
	for i := range j.terms {
		if t := &j.terms[i]; t.Who == who && t.Epoch == epoch {
			t.To = now
			return
		}
	}
	j.terms = append(j.terms, term{Who: who, Epoch: epoch, From: now, To: now})
}

// extend extends the last span if it continues, or begins a new one.
func extend(spans []span, goesOn bool, seen span) []span {
	if n := len(spans); n > 0 && goesOn {
		spans[n-1].to = seen.to
		return spans
	}
	return append(spans, seen)
}

func (j *judge) fault(format string, args ...any) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.faults = append(j.faults, fmt.Sprintf(format, args...))
}

// history returns the terms so far, in the order of their beginnings.
func (j *judge) history() []term {
	j.mu.Lock()
	defer j.mu.Unlock()
	return append([]term(nil), j.terms...)
}

// longestGap returns the longest time without a leader that ended after since.
func (j *judge) longestGap(since time.Time) (longest time.Duration) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, g := range j.gaps {
		if g.to.After(since) {
			longest = max(longest, g.length())
		}
	}
	return longest
}

// longestOverlap returns the longest time with more than one leader.
func (j *judge) longestOverlap() (longest time.Duration) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, o := range j.overlaps {
		longest = max(longest, o.length())
	}
	return longest
}
