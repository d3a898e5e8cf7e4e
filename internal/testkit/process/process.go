// Package process gives tests child processes that they can kill, freeze and continue, and that end with the test. On Windows it
// cannot freeze them.
package process

import (
	"context"
	"os/exec"
	"runtime"
	"sync"
	"syscall"
	"time"
)

// Process is a child process, with the goroutine that waits for its end. Its methods are safe for concurrent use.
type Process struct {
	cmd    *exec.Cmd
	exited chan struct{} // closed once it is gone

	mu     sync.Mutex
	frozen bool // by Stop
}

// Start starts cmd. If the system supports it, the child ends with the test binary, even if it is frozen.
func Start(cmd *exec.Cmd) (*Process, error) {
	dieWithParent(cmd)
	p := &Process{cmd: cmd, exited: make(chan struct{})}
	started := make(chan error, 1)
	go func() {
		defer close(p.exited)
		// Linux sends the signal when the parent thread ends, not the process. So the thread must live as long as the child.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		err := cmd.Start()
		started <- err
		if err == nil {
			_ = cmd.Wait()
		}
	}()
	if err := <-started; err != nil {
		return nil, err
	}
	return p, nil
}

// Pid returns the process ID, even after the process has ended.
func (p *Process) Pid() int { return p.cmd.Process.Pid }

// Exited returns a channel that is closed when the process has ended and its output has been copied.
func (p *Process) Exited() <-chan struct{} { return p.exited }

// HasExited reports whether Exited is closed.
func (p *Process) HasExited() bool {
	select {
	case <-p.exited:
		return true
	default:
		return false
	}
}

// ExitsWithin waits for the end of the process, and returns false if it still runs after d.
func (p *Process) ExitsWithin(d time.Duration) bool {
	select {
	case <-p.exited:
		return true
	case <-time.After(d):
		return false
	}
}

// Err returns how the process has ended: nil if it exited with 0.
func (p *Process) Err() error {
	if s := p.cmd.ProcessState; !s.Success() {
		return &exec.ExitError{ProcessState: s}
	}
	return nil
}

// Signal sends sig. Use Stop instead of SIGSTOP.
func (p *Process) Signal(sig syscall.Signal) error { return p.cmd.Process.Signal(sig) }

// Kill ends the process with SIGKILL, even if it is frozen, and waits for its end.
func (p *Process) Kill() {
	_ = p.cmd.Process.Kill() // or it has exited already
	<-p.exited
	p.mu.Lock()
	defer p.mu.Unlock()
	p.frozen = false
}

// Stop freezes the process with SIGSTOP until Continue, and waits until it is frozen.
func (p *Process) Stop() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.frozen {
		return nil
	}
	if err := freeze(p.cmd.Process); err != nil {
		return err
	}
	awaitStopped(p.Pid())
	p.frozen = true
	return nil
}

// Continue ends Stop. After Kill it does nothing.
func (p *Process) Continue() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.frozen {
		return nil
	}
	if err := thaw(p.cmd.Process); err != nil {
		return err
	}
	p.frozen = false
	return nil
}

// Throttle lets the process run only for quota of each period, as the CPU limit of a container does. It returns nil when ctx has
// ended and the process runs, and an error when a signal fails, as it does after the end of the process.
func (p *Process) Throttle(ctx context.Context, quota, period time.Duration) error {
	for ctx.Err() == nil {
		if err := p.Stop(); err != nil {
			return err
		}
		time.Sleep(period - quota)
		if err := p.Continue(); err != nil {
			return err
		}
		time.Sleep(quota)
	}
	return nil
}
