package controllerdemo

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/ndyakov/go-redlock/examples/internal/demokit"
)

// crew runs the replicas of the demo, as processes of this binary.
type crew struct {
	options
	events  chan event
	history history // the events that next has returned

	mu        sync.Mutex
	processes map[string]*process // by name; the latest of each
}

// process is one replica.
type process struct {
	*demokit.Process
	expected bool // to end: it was signalled, or loses its lease
}

func newCrew(o options) *crew {
	return &crew{options: o, events: make(chan event, 1024), processes: make(map[string]*process)}
}

func (c *crew) names() []string {
	var names []string
	for i := range c.replicas {
		names = append(names, fmt.Sprintf("replica-%d", i+1))
	}
	return names
}

func (c *crew) startAll() error {
	for _, name := range c.names() {
		if err := c.start(name); err != nil {
			return err
		}
	}
	return nil
}

func (c *crew) start(name string) error {
	cmd, err := c.command(name)
	if err != nil {
		return err
	}
	log := new(demokit.Log)
	if c.verbose {
		log.Prefix, log.Out = "      ["+name+"] ", os.Stderr
	}
	p, err := demokit.Start(cmd, log, c.hear)
	if err != nil {
		return fmt.Errorf("starting %s: %w", name, err)
	}
	c.mu.Lock()
	c.processes[name] = &process{Process: p}
	c.mu.Unlock()
	go c.awaitExit(name, p)
	return nil
}

func (c *crew) command(name string) (*exec.Cmd, error) {
	binary, err := os.Executable()
	if err != nil {
		return nil, err
	}
	args := slices.Concat([]string{Subcommand}, c.args, []string{"--name", c.name})
	cmd := exec.Command(binary, args...)
	cmd.Env = append(os.Environ(), identityVariable+"="+name)
	return cmd, nil
}

// hear passes on what a replica reports.
func (c *crew) hear(line []byte) {
	var e event
	if json.Unmarshal(line, &e) == nil {
		c.post(e)
	}
}

// awaitExit reports the end of a replica.
func (c *crew) awaitExit(name string, p *demokit.Process) {
	<-p.Exited()
	e := event{At: time.Now(), Replica: name, Event: exited, Detail: "exit status 0"}
	if err := p.Err(); err != nil {
		e.Detail = err.Error()
	}
	c.post(e)
}

// post queues an event. If the queue is full it drops the event, so that no replica blocks.
func (c *crew) post(e event) {
	select {
	case c.events <- e:
	default:
	}
}

func (c *crew) next(ctx context.Context) (event, error) {
	select {
	case e := <-c.events:
		c.history.record(e)
		return e, nil
	case <-ctx.Done():
		return event{}, ctx.Err()
	}
}

// await reads events until happened returns true. Events of different replicas may arrive out of order, so compare their times.
func (c *crew) await(ctx context.Context, what string, happened func() bool) error {
	for !happened() {
		e, err := c.next(ctx)
		if err != nil {
			return fmt.Errorf("waiting until %s: %w", what, err)
		}
		if e.Event == exited && !c.expected(e.Replica) {
			return fmt.Errorf("%s exited: %s; its log ends with:\n%s", e.Replica, e.Detail, c.logOf(e.Replica))
		}
		if e.Event == refused {
			return fmt.Errorf("a write of %s was refused: %s", e.Replica, e.Detail)
		}
	}
	return nil
}

// expected reports whether a replica may end.
func (c *crew) expected(name string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.processes[name]
	return p != nil && p.expected
}

// expectEnd allows a replica to end, and returns its process, or nil.
func (c *crew) expectEnd(name string) *process {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.processes[name]
	if p != nil {
		p.expected = true
	}
	return p
}

// signal signals a replica, which is expected to end.
func (c *crew) signal(name string, sig syscall.Signal) error {
	p := c.expectEnd(name)
	if p == nil {
		return fmt.Errorf("%s does not run", name)
	}
	if err := p.Signal(sig); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("signalling %s: %w", name, err)
	}
	return nil
}

// gone returns a channel that is closed when the process of the replica has ended.
func (c *crew) gone(name string) <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.processes[name].Exited()
}

func (c *crew) logOf(name string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.processes[name].Log.String()
}

func (c *crew) pid(name string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.processes[name]; p != nil {
		return p.Pid
	}
	return 0
}

// pids lists the processes of the replicas.
func (c *crew) pids() string {
	var all []string
	for _, name := range c.names() {
		all = append(all, fmt.Sprintf("%s is process %d", name, c.pid(name)))
	}
	return strings.Join(all, ", ") + "."
}

// running returns the processes that have not ended. They are expected to end now.
func (c *crew) running() map[string]*process {
	c.mu.Lock()
	defer c.mu.Unlock()
	left := make(map[string]*process)
	for name, p := range c.processes {
		select {
		case <-p.Exited():
		default:
			p.expected = true
			left[name] = p
		}
	}
	return left
}

// stopAll stops the replicas gracefully, and waits for them. It returns an error if one fails.
func (c *crew) stopAll(ctx context.Context) error {
	left := c.running()
	for _, p := range left {
		_ = p.Signal(syscall.SIGTERM)
	}
	var errs []error
	for name, p := range left {
		select {
		case <-p.Exited():
			if err := p.Err(); err != nil {
				errs = append(errs, fmt.Errorf("%s ended with %v; its log ends with:\n%s", name, err, p.Log))
			}
		case <-ctx.Done():
			errs = append(errs, fmt.Errorf("%s did not stop: %w", name, ctx.Err()))
		}
	}
	return errors.Join(errs...)
}

// killAll kills the replicas that still run, and waits for them.
func (c *crew) killAll() {
	left := c.running()
	for _, p := range left {
		_ = p.Kill()
	}
	for _, p := range left {
		<-p.Exited()
	}
}
