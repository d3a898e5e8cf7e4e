//go:build envtest

package envtest

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	testprocess "github.com/ndyakov/go-redlock/internal/testkit/process"

	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// logbook has the events of all candidates of one election, in order.
type logbook struct {
	mu      sync.Mutex
	entries []entry
	news    chan struct{}
}

type entry struct {
	event
	by *process
}

func newLogbook() *logbook { return &logbook{news: make(chan struct{})} }

func (l *logbook) add(e entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries = append(l.entries, e)
	close(l.news)
	l.news = make(chan struct{})
}

func (l *logbook) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	var b strings.Builder
	for _, e := range l.entries {
		fmt.Fprintf(&b, "%10.3fs  %-20s %s (epoch %d) %s\n", float64(e.At-l.entries[0].At)/1e9, e.by.id, e.What, e.Epoch, e.Error)
	}
	return b.String()
}

// await waits for the first entry that matches.
func (l *logbook) await(t *testing.T, what string, matches func(entry) bool) entry {
	t.Helper()
	timeout := time.After(wait.Timeout)
	for {
		l.mu.Lock()
		for _, e := range l.entries {
			if matches(e) {
				l.mu.Unlock()
				return e
			}
		}
		news := l.news
		l.mu.Unlock()
		select {
		case <-news:
		case <-timeout:
			t.Fatalf("it was not told within %v that %s", wait.Timeout, what)
		}
	}
}

// leaderAfter returns the first leader after the time at.
func (l *logbook) leaderAfter(t *testing.T, at int64) entry {
	t.Helper()
	return l.await(t, "another leads", func(e entry) bool { return e.What == "leading" && e.At > at })
}

// process is a candidate in its own process.
type process struct {
	*child
	t    *testing.T
	id   string
	kind lockKind
	log  *logbook
}

func spawn(t *testing.T, pl plan, log *logbook) *process {
	t.Helper()
	line, err := json.Marshal(pl)
	if err != nil {
		t.Fatal(err)
	}
	p := &process{t: t, id: pl.ID, kind: pl.Lock, log: log}
	cmd := testprocess.Self(planVariable + "=" + string(line))
	cmd.Stdout = testprocess.Lines(p.note)
	p.child = startChild(t, p.id, cmd)
	return p
}

func (p *process) note(line string) {
	var e event
	if json.Unmarshal([]byte(line), &e) == nil {
		p.log.add(entry{e, p})
	}
}

// terminate sends SIGTERM, and returns when.
func (p *process) terminate() (at int64) {
	p.t.Helper()
	p.await("ready")
	at = now()
	if err := p.Signal(syscall.SIGTERM); err != nil {
		p.t.Fatal(err)
	}
	return at
}

func (p *process) awaitExit() entry {
	p.t.Helper()
	e := p.await("exit")
	<-p.Exited()
	if e.Leaks != "" {
		p.t.Errorf("%s left goroutines:\n%s", p.id, e.Leaks)
	}
	return e
}

// await returns when the process first reported this event.
func (p *process) await(what string) entry {
	p.t.Helper()
	return p.log.await(p.t, p.id+": "+what, func(e entry) bool { return e.by == p && e.What == what })
}

// epoch returns the epoch with which the process leads.
func (p *process) epoch() uint64 { return p.await("leading").Epoch }
