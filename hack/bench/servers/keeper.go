package servers

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"
)

const (
	startTimeout = 2 * time.Minute // lets an API server start on a busy machine
	endTimeout   = 10 * time.Second
)

// keeper is this program as the parent of a server. It ends the server when its standard input ends, so also if we are killed.
type keeper struct {
	pid    int // of the server
	cmd    *exec.Cmd
	stdin  io.Closer
	log    *bytes.Buffer // what it wrote to standard error; complete when it has exited
	exited chan struct{}
}

// startKeeper starts a server under a keeper.
func startKeeper(binary string, args ...string) (*keeper, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	args = append([]string{"keep", binary}, args...)
	k := &keeper{cmd: exec.Command(self, args...), log: new(bytes.Buffer), exited: make(chan struct{})}
	k.cmd.Stderr = k.log
	stdout, err := k.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if k.stdin, err = k.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	if err := k.cmd.Start(); err != nil {
		return nil, err
	}
	_, err = fmt.Fscanln(stdout, &k.pid)
	go func() {
		defer close(k.exited)
		_ = k.cmd.Wait()
	}()
	if err != nil {
		k.end()
		return nil, fmt.Errorf("%w: %s", err, k.log)
	}
	return k, nil
}

// await waits until probe succeeds.
func (k *keeper) await(ctx context.Context, probe func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for pause := 5 * time.Millisecond; ; pause = min(2*pause, 100*time.Millisecond) {
		err := probe(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return errors.Join(ctx.Err(), err)
		case <-k.exited:
			return fmt.Errorf("it exited: %s", bytes.TrimSpace(k.log.Bytes()))
		case <-time.After(pause):
		}
	}
}

func (k *keeper) end() {
	_ = k.stdin.Close()
	select {
	case <-k.exited:
	case <-time.After(endTimeout):
		_ = k.cmd.Process.Kill()
		<-k.exited
	}
}

// Keep is the main function of a keeper: it runs a command until in ends, and writes its process ID.
func Keep(in io.Reader, out io.Writer, args []string) error {
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		_, _ = io.Copy(io.Discard, in)
		cancel()
	}()
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Stdout, cmd.Stderr = os.Stderr, os.Stderr
	if err := cmd.Start(); err != nil {
		return err
	}
	_, _ = fmt.Fprintln(out, cmd.Process.Pid) // fails only if the parent has ended
	err := cmd.Wait()
	if ctx.Err() != nil {
		return nil
	}
	return err
}
