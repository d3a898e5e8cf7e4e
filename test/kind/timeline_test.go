//go:build kind

package kind

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/terms"
)

// event is something that a replica has logged, or that the test has done to it.
type event struct {
	At      time.Time
	Replica string
	Event   string
	Epoch   uint64
}

// eventOfMessage names the lines in the log of examples/controller that the timeline records.
var eventOfMessage = map[string]string{
	"Starting the manager": "running",
	"Started working":      "leading",
	"Still working":        "worked",
	"Stopped working":      "stopped",
}

// term is one leader's work, according to its events.
type term struct {
	replica      string
	epoch        uint64
	began, ended time.Time // ended is zero while it leads
	worked       time.Time // for the last time
}

// timeline has the events of all replicas. Their clocks are those of one machine.
type timeline struct {
	mu     sync.Mutex
	events []event
	lines  map[string]bool // of the events: an output may be read again from its beginning
	ended  []event         // of those that could not say so
	broken error           // why some of what was said is missing
}

// read records the events of a replica until its output ends, and returns the epoch of its last term, or 0.
func (l *timeline) read(replica string, out io.Reader) (epoch uint64) {
	for lines := bufio.NewScanner(out); lines.Scan(); {
		epoch = max(epoch, l.add(replica, lines.Text()))
	}
	return epoch
}

// add records the event in a line, if it has one, and returns its epoch.
func (l *timeline) add(replica, line string) (epoch uint64) {
	var logged struct {
		Time  time.Time
		Msg   string
		Epoch uint64
	}
	if json.Unmarshal([]byte(line), &logged) != nil || eventOfMessage[logged.Msg] == "" {
		return 0
	}
	e := event{At: logged.Time, Replica: replica, Event: eventOfMessage[logged.Msg], Epoch: logged.Epoch}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.lines == nil {
		l.lines = make(map[string]bool)
	}
	if !l.lines[replica+line] {
		l.lines[replica+line] = true
		l.events = append(l.events, e)
	}
	return e.Epoch
}

// end records that the term of a process has ended by then: one that has lost its lease exits without a word. The epoch tells it
// from the term of a restarted container, which may have begun before the end of the old log was noticed.
func (l *timeline) end(replica string, epoch uint64, at time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ended = append(l.ended, event{At: at, Replica: replica, Event: "ended", Epoch: epoch})
}

// kill records that a replica has got SIGKILL by then.
func (l *timeline) kill(replica string, at time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ended = append(l.ended, event{At: at, Replica: replica, Event: "killed"})
}

// breaks records that events of a replica are missing from here on, so the timeline can no longer be judged.
func (l *timeline) breaks(replica string, why error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.broken = errors.Join(l.broken, fmt.Errorf("the output of %s is incomplete: %w", replica, why))
}

// sorted returns all events in the order of their times, because outputs are read concurrently.
func (l *timeline) sorted() []event {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := slices.Concat(l.events, l.ended)
	slices.SortStableFunc(all, func(a, b event) int { return a.At.Compare(b.At) })
	return all
}

func (l *timeline) terms() (terms []*term) {
	for _, e := range l.sorted() {
		if e.Event == "leading" {
			terms = append(terms, &term{replica: e.Replica, epoch: e.Epoch, began: e.At, worked: e.At})
			continue
		}
		for _, t := range slices.Backward(terms) {
			if t.replica == e.Replica && (t.epoch == e.Epoch || e.Event == "killed") {
				t.note(e)
				break
			}
		}
	}
	return terms
}

func (t *term) note(e event) {
	switch e.Event {
	case "worked":
		t.worked = e.At
	case "stopped", "ended", "killed":
		if t.ended.IsZero() {
			t.ended = e.At
		}
	}
}

// check returns an error if two replicas led at the same time, an epoch did not grow, or events are missing.
func (l *timeline) check() error {
	l.mu.Lock()
	broken := l.broken
	l.mu.Unlock()
	if broken != nil {
		return broken
	}
	var all []terms.Term
	var before term
	for _, t := range l.terms() {
		if before.worked.After(t.began) { // even if it counts as killed
			return fmt.Errorf("%s still worked %v after %s had begun", before.replica, before.worked.Sub(t.began), t.replica)
		}
		all = append(all, terms.Term{Who: t.replica, Epoch: t.epoch, From: t.began, To: t.ended})
		before = *t
	}
	return terms.Check(all)
}

// judge repeats check for a while: outputs are read concurrently, so a leader's first events may arrive before its predecessor's
// last.
func (l *timeline) judge(ctx context.Context) (err error) {
	for deadline := time.Now().Add(10 * time.Second); ; {
		if err = l.check(); err == nil || time.Now().After(deadline) {
			return err
		}
		if stop := sleep(ctx, 20*time.Millisecond); stop != nil {
			return err
		}
	}
}

// await waits until a replica has reported this event after the given time.
func (l *timeline) await(ctx context.Context, replica, what string, after time.Time) error {
	return until(ctx, replica+" says "+what, func() bool {
		return slices.ContainsFunc(l.sorted(), func(e event) bool { return e.Replica == replica && e.Event == what && e.At.After(after) })
	})
}

func (l *timeline) String() string {
	var b strings.Builder
	for _, e := range l.sorted() {
		if e.Event != "worked" {
			fmt.Fprintf(&b, "%s  %s %s (epoch %d)\n", e.At.Format("15:04:05.000"), e.Replica, e.Event, e.Epoch)
		}
	}
	return b.String()
}

// leader waits until exactly one replica leads, in a term after the given one (nil: any), and returns its term.
func (l *timeline) leader(ctx context.Context, after *term) (*term, error) {
	for {
		if err := l.judge(ctx); err != nil {
			return nil, err
		}
		if t := present(l.terms()); t != nil && (after == nil || t.began.After(after.began)) {
			return t, nil
		}
		if err := sleep(ctx, 20*time.Millisecond); err != nil {
			return nil, fmt.Errorf("waiting for a leader: %w; so far:\n%s", err, l)
		}
	}
}

// present returns the last term, if it continues and the end of the previous one is known.
func present(terms []*term) *term {
	n := len(terms)
	if n == 0 || !terms[n-1].ended.IsZero() || n > 1 && terms[n-2].ended.IsZero() {
		return nil
	}
	return terms[n-1]
}
