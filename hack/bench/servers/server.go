// Package servers starts the servers of the benchmarks: Redis, etcd, kube-apiserver, faulty nodes, and links with a delay. All are
// on the loopback interface, and end with the process that started them.
package servers

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/port"
)

const (
	loopback     = "127.0.0.1"
	readyTimeout = 10 * time.Second
	attempts     = 5 // another program can take a port before the server has it
)

// Redis is a redis-server process.
type Redis struct {
	Addr   string
	Client *redis.Client // for the measurement
	keeper *keeper
	pid    int
}

// StartRedis starts a server, and waits until it answers. It has no persistence unless args say so.
func StartRedis(ctx context.Context, args ...string) (*Redis, error) {
	binary, err := exec.LookPath("redis-server")
	if err != nil {
		return nil, err
	}
	var errs []error
	for range attempts {
		r, err := startRedis(ctx, binary, args)
		if err == nil {
			return r, nil
		}
		errs = append(errs, err)
	}
	return nil, fmt.Errorf("start redis-server: %w", errors.Join(errs...))
}

// StartReplica starts a replica of r, and waits until it confirms writes.
func (r *Redis) StartReplica(ctx context.Context) (*Redis, error) {
	host, port, _ := net.SplitHostPort(r.Addr)
	replica, err := StartRedis(ctx, "--replicaof", host, port, "--repl-diskless-load", "swapdb")
	if err != nil {
		return nil, err
	}
	_ = r.Client.Set(ctx, "replicated", 1, 0).Err()
	if n, err := r.Client.Wait(ctx, 1, 2*readyTimeout).Result(); n == 0 {
		return nil, errors.Join(errors.New("the replica confirms nothing"), err, replica.Close())
	}
	return replica, nil
}

func startRedis(ctx context.Context, binary string, args []string) (*Redis, error) {
	addr, release, err := port.Reserve()
	if err != nil {
		return nil, err
	}
	defer release() // by then the server listens
	_, port, _ := net.SplitHostPort(addr)
	k, pid, err := keep(binary, append([]string{"--bind", loopback, "--port", port,
		"--save", "", "--appendonly", "no", "--dir", os.TempDir(), "--maxclients", "10000", "--loglevel", "warning"}, args...)...)
	if err != nil {
		return nil, err
	}
	r := &Redis{Addr: addr, Client: redis.NewClient(&redis.Options{Addr: addr}), keeper: k, pid: pid}
	if err := k.await(ctx, readyTimeout, r.probe); err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

func (r *Redis) probe(ctx context.Context) error {
	conn, err := net.DialTimeout("tcp", r.Addr, readyTimeout) // the client would wait long between its tries
	if err != nil {
		return err
	}
	_ = conn.Close()
	return r.Client.Ping(ctx).Err()
}

// Close ends the server.
func (r *Redis) Close() error {
	err := r.Client.Close()
	r.keeper.end()
	return err
}

// keeper is this program as a child process. It ends when its standard input does, even if the parent is killed.
type keeper struct {
	cmd    *exec.Cmd
	stdin  io.Closer
	log    *bytes.Buffer // what it wrote to standard error; complete when it has exited
	exited chan struct{}
}

// startKeeper starts this program with args, and returns the first line of its output.
func startKeeper(args ...string) (*keeper, string, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, "", err
	}
	k := &keeper{cmd: exec.Command(self, args...), log: new(bytes.Buffer), exited: make(chan struct{})}
	k.cmd.Stderr = k.log
	stdout, err := k.cmd.StdoutPipe()
	if err != nil {
		return nil, "", err
	}
	if k.stdin, err = k.cmd.StdinPipe(); err != nil {
		return nil, "", err
	}
	if err := k.cmd.Start(); err != nil {
		return nil, "", err
	}
	var line string
	_, err = fmt.Fscanln(stdout, &line)
	go func() {
		defer close(k.exited)
		_ = k.cmd.Wait()
	}()
	if err != nil {
		k.end()
		return nil, "", fmt.Errorf("%w: %s", err, k.log)
	}
	return k, line, nil
}

// keep starts a server under a keeper, and returns the server's process ID.
func keep(binary string, args ...string) (*keeper, int, error) {
	k, line, err := startKeeper(append([]string{"keep", binary}, args...)...)
	pid, _ := strconv.Atoi(line) // Keep writes nothing else
	return k, pid, err
}

// await waits until probe succeeds.
func (k *keeper) await(ctx context.Context, timeout time.Duration, probe func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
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
	case <-time.After(readyTimeout):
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
