//go:build kind

package kind

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"sigs.k8s.io/e2e-framework/pkg/envconf"

	"github.com/ndyakov/go-redlock/internal/testkit/apiserver"
	"github.com/ndyakov/go-redlock/internal/testkit/command"
	testprocess "github.com/ndyakov/go-redlock/internal/testkit/process"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// The processes of all scenarios share these.
var shared struct {
	api *apiserver.Server
	dir string

	controller, redlock string // programs, built before any time is measured
}

func nothing(ctx context.Context, _ *envconf.Config) (context.Context, error) { return ctx, nil }

// startProcessSite starts an API server and builds the programs.
func startProcessSite(ctx context.Context, _ *envconf.Config) (_ context.Context, err error) {
	if shared.dir, err = os.MkdirTemp("", "kind-"); err != nil {
		return ctx, err
	}
	if shared.api, err = apiserver.Start(shared.dir); err != nil {
		return ctx, err
	}
	if shared.controller, err = command.BuildProgram(shared.dir, "examples/controller"); err != nil {
		return ctx, err
	}
	shared.redlock, err = command.Build(shared.dir)
	return ctx, err
}

func stopProcessSite(ctx context.Context, _ *envconf.Config) (context.Context, error) {
	return ctx, errors.Join(shared.api.Stop(), os.RemoveAll(shared.dir))
}

// processes are replicas as processes, each with its own network to the Redis servers.
type processes struct {
	t       *testing.T
	servers []*redistest.Server
	lines   timeline

	mu      sync.Mutex
	made    int
	running map[string]*process
}

type process struct {
	*testprocess.Process
	proxies []*redistest.Proxy
	ended   chan struct{} // closed when the timeline has its end
}

func newProcesses(t *testing.T, servers int) *processes {
	return &processes{t: t, servers: redistest.StartN(t, servers, redistest.WithAOF()), running: make(map[string]*process)}
}

func (p *processes) said() *timeline { return &p.lines }

func (p *processes) start(ctx context.Context) error {
	for range 3 {
		if _, err := p.add(ctx); err != nil {
			return err
		}
	}
	return nil
}

// add starts another replica, and waits until it takes part.
func (p *processes) add(ctx context.Context) (name string, err error) {
	p.mu.Lock()
	p.made++
	name = fmt.Sprintf("replica-%d", p.made)
	p.mu.Unlock()
	r := &process{ended: make(chan struct{})}
	var addrs []string
	for _, s := range p.servers {
		proxy := redistest.NewProxy(p.t, s.Addr())
		r.proxies = append(r.proxies, proxy)
		addrs = append(addrs, proxy.Addr())
	}
	cmd := exec.Command(shared.controller, "--kubeconfig", shared.api.Path, "--identity", name, "--heartbeat=300ms",
		"--leader-elect-redis", strings.Join(addrs, ","), "--leader-elect-redis-or-lease=false")
	if len(addrs) == 1 { // The overlay single counts its epochs too.
		cmd.Args = append(cmd.Args, "--leader-elect-redis-volatile=false")
	}
	var epoch uint64
	cmd.Stderr = testprocess.Lines(func(line string) { epoch = max(epoch, p.lines.add(name, line)) })
	if r.Process, err = testprocess.Start(cmd); err != nil {
		return name, err
	}
	p.t.Cleanup(r.Kill)
	p.mu.Lock()
	p.running[name] = r
	p.mu.Unlock()
	go func() {
		defer close(r.ended)
		<-r.Exited()
		p.lines.end(name, epoch, time.Now())
	}()
	return name, p.lines.await(ctx, name, "running", time.Time{})
}

// take removes a replica from those that must be running.
func (p *processes) take(name string) *process {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.running[name]
	delete(p.running, name)
	return r
}

func (p *processes) replicas(context.Context) (names []string, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for name := range p.running {
		names = append(names, name)
	}
	slices.Sort(names)
	return names, nil
}

func (p *processes) signal(ctx context.Context, name string, s syscall.Signal) error {
	r := p.take(name)
	if err := r.Signal(s); err != nil {
		return err
	}
	return r.wait(ctx, name)
}

func (r *process) wait(ctx context.Context, name string) error {
	select {
	case <-r.ended:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%s does not end: %w", name, ctx.Err())
	}
}

func (p *processes) stop(ctx context.Context, name string) error {
	if err := p.signal(ctx, name, syscall.SIGTERM); err != nil {
		return err
	}
	_, err := p.add(ctx)
	return err
}

func (p *processes) kill(ctx context.Context, name string) (time.Time, error) {
	if err := p.signal(ctx, name, syscall.SIGKILL); err != nil {
		return time.Time{}, err
	}
	killed := time.Now()
	_, err := p.add(ctx)
	return killed, err
}

func (p *processes) isolate(_ context.Context, name string) (heal func() error, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.running[name]
	for _, proxy := range r.proxies {
		proxy.Hold(redistest.Both)
	}
	return func() error {
		for _, proxy := range r.proxies {
			proxy.Release(redistest.Both)
		}
		p.take(name)
		// The process ends when its manager has lost the lease. A Deployment restarts it.
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		if err := r.wait(ctx, name); err != nil {
			return err
		}
		_, err := p.add(ctx)
		return err
	}, nil
}

func (p *processes) rollout(ctx context.Context) error {
	old, err := p.replicas(ctx)
	if err != nil {
		return err
	}
	for _, name := range old { // maxSurge 1, maxUnavailable 0
		if _, err := p.add(ctx); err != nil {
			return err
		}
		if err := p.signal(ctx, name, syscall.SIGTERM); err != nil {
			return err
		}
	}
	return nil
}

// Here each node has one process.
func (p *processes) drain(ctx context.Context, name string) error { return p.stop(ctx, name) }

func (p *processes) close(ctx context.Context) error {
	names, _ := p.replicas(ctx)
	var errs []error
	for _, name := range names {
		errs = append(errs, p.signal(ctx, name, syscall.SIGTERM))
	}
	return errors.Join(errs...)
}
