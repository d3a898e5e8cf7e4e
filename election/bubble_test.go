package election

import (
	"context"
	"fmt"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/redis/go-redis/v9/logging"
	"go.uber.org/goleak"
	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestMain(m *testing.M) {
	if addr := os.Getenv(addrVariable); addr != "" {
		candidateProcess(addr)
	}
	logging.Disable()
	goleak.VerifyTestMain(m)
}

const leaseKey = "{ns/name}:lease"

// history is what happened to the candidates of a test, in order.
type history struct {
	mu     sync.Mutex
	start  time.Time
	events []event
}

type event struct {
	at    time.Duration // It counts from the start of the history.
	who   string
	what  string // It is a word such as "started", "stopped" or "returned".
	epoch uint64
}

func newHistory() *history { return &history{start: time.Now()} }

func (h *history) add(who, what string, epoch uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.events = append(h.events, event{time.Since(h.start), who, what, epoch})
}

// of returns the events of one candidate and one kind; "" selects all.
func (h *history) of(who, what string) []event {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(h.events), func(e event) bool {
		return who != "" && e.who != who || what != "" && e.what != what
	})
}

func (h *history) String() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	s := ""
	for _, e := range h.events {
		s += fmt.Sprintf("\n%12v  %-4s %s %d", e.at, e.who, e.what, e.epoch)
	}
	return s
}

// replica is an Elector with its own manager and network, like a separate process.
type replica struct {
	*Elector
	name string
	link *bubble.Link
	m    *redlock.Manager
	stop context.CancelCauseFunc // It ends the context of Run.
	done chan struct{}           // It is closed when Run has returned.
	err  error                   // It is the result of Run, once done is closed.
}

// newCandidate returns a candidate for ns/name with client-go's durations. Its work runs until the context ends, and its
// callbacks write into h. It is stopped when the test ends.
func newCandidate(t *testing.T, h *history, server *miniredis.Miniredis, name string, change ...func(*Config)) *replica {
	t.Helper()
	c := &replica{name: name, link: bubble.NewLink(server)}
	rdb := c.link.Client(t)
	m, err := redlock.NewSingle(rdb)
	if err != nil {
		t.Fatal(err)
	}
	c.m = m
	cfg := Config{
		Manager: m, Namespace: "ns", Name: "name", Identity: name, ReleaseOnCancel: true,
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(ctx context.Context) { <-ctx.Done() },
			OnStoppedLeading: func() {},
		},
	}
	for _, f := range change {
		f(&cfg)
	}
	work, stopped := cfg.Callbacks.OnStartedLeading, cfg.Callbacks.OnStoppedLeading
	cfg.Callbacks.OnStartedLeading = func(ctx context.Context) {
		epoch, _ := EpochFrom(ctx)
		h.add(name, "started", epoch)
		work(ctx)
		h.add(name, "returned", epoch)
	}
	cfg.Callbacks.OnStoppedLeading = func() {
		h.add(name, "stopped", 0)
		stopped()
	}
	if c.Elector, err = New(cfg); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		c.end()
		_ = m.Close()
	})
	return c
}

func (c *replica) run() *replica {
	ctx, cancel := context.WithCancelCause(context.Background())
	c.stop, c.done = cancel, make(chan struct{})
	go func() {
		defer close(c.done)
		c.err = c.Run(ctx)
	}()
	return c
}

// end stops the candidate and waits for its end.
func (c *replica) end() {
	if c.done != nil {
		c.stop(nil)
		<-c.done
	}
}

// leaders returns the candidates whose IsLeader is true.
func leaders(cs ...*replica) (names []string) {
	for _, c := range cs {
		if c.IsLeader() {
			names = append(names, c.name)
		}
	}
	return names
}

func readRecord(t *testing.T, m *redlock.Manager) (Leader, bool) {
	t.Helper()
	h, err := candidate.Read(t.Context(), m, candidate.KeysOf("ns", "name"))
	if err != nil {
		t.Fatal(err)
	}
	return leaderOf(h), h.Held()
}
