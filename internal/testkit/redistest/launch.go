package redistest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"

	"github.com/ndyakov/go-redlock/internal/testkit/port"
	"github.com/ndyakov/go-redlock/internal/testkit/process"
)

// startAnywhere starts the server at free ports, and creates its client.
func (s *Server) startAnywhere() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.start(s.choosePorts); err != nil {
		return err
	}
	s.client = s.newClient()
	return nil
}

// choosePorts selects free ports for the first start.
func (s *Server) choosePorts() (err error) {
	if s.sentinel != "" {
		_ = os.Remove(s.sentinelFile()) // it may have a port from an earlier attempt
	}
	if s.addr, err = FreeAddr(s.tb); err != nil || !s.bus {
		return err
	}
	bus, err := FreeAddr(s.tb)
	if err != nil {
		return err
	}
	_, s.busPort, err = net.SplitHostPort(bus)
	return err
}

// start starts the server at the ports from choose. If the server exits, it tries other ports.
func (s *Server) start(choose func() error) (err error) {
	for range attempts {
		if err = choose(); err != nil {
			return err
		}
		if err = s.launch(); err == nil {
			return nil
		}
		if !errors.Is(err, errExited) {
			break
		}
		time.Sleep(attemptPause)
	}
	return fmt.Errorf("%w; its log ends with:\n%s", err, s.logTail())
}

// launch starts a process, and waits until it answers. After an error no process is left.
func (s *Server) launch() error {
	if err := os.MkdirAll(s.dataDir(), 0o700); err != nil {
		return err
	}
	log, err := os.OpenFile(s.logFile(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }() // the process has its own
	args, err := s.commandLine()
	if err != nil {
		return err
	}
	cmd := exec.Command(s.binary, args...)
	if s.launcher != nil {
		cmd = exec.Command(s.launcher[0], slices.Concat(s.launcher[1:], args)...)
	}
	cmd.Env = append(os.Environ(), s.env...)
	cmd.Stdout, cmd.Stderr = log, log
	if s.proc, err = process.Start(cmd); err != nil {
		return err
	}
	if err := s.awaitReady(); err != nil {
		s.kill()
		return err
	}
	return nil
}

func (s *Server) commandLine() ([]string, error) {
	_, port, _ := net.SplitHostPort(s.addr)
	if s.sentinel != "" {
		return s.sentinelCommandLine(port)
	}
	args := []string{"--bind", loopback, "--dir", s.dataDir(), "--save", "", "--appendonly", "no"}
	if s.certs == nil {
		args = append(args, "--port", port)
	} else {
		args = append(args, "--port", "0", "--tls-port", port)
		args = append(args, s.certs.serverArgs()...)
	}
	if s.bus {
		args = append(args, "--cluster-enabled", "yes", "--cluster-port", s.busPort)
	}
	return append(args, s.args...), nil
}

// sentinelCommandLine writes the configuration at the first start. The Sentinel stores its state in the same file.
func (s *Server) sentinelCommandLine(port string) ([]string, error) {
	file := s.sentinelFile()
	if _, err := os.Stat(file); errors.Is(err, os.ErrNotExist) {
		text := fmt.Sprintf("bind %s\nport %s\ndir %s\n%s", loopback, port, s.dataDir(), s.sentinel)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			return nil, err
		}
	}
	return []string{file, "--sentinel"}, nil
}

func (s *Server) sentinelFile() string { return filepath.Join(s.dataDir(), "sentinel.conf") }

var errExited = errors.New("the server exited before it answered")

func (s *Server) awaitReady() error {
	client := s.newClient()
	defer func() { _ = client.Close() }()
	for deadline := time.Now().Add(readyTimeout); ; {
		err := s.probe(client)
		if err == nil {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("the server does not answer within %v: %w", readyTimeout, err)
		}
		select {
		case <-s.proc.Exited():
			return errExited
		case <-time.After(probeInterval):
		}
	}
}

// probe returns nil if the server answers and is ours. Another process may have taken the port.
func (s *Server) probe(client *redis.Client) error {
	conn, err := net.DialTimeout("tcp", s.addr, clientTimeout) // the client would log each refusal
	if err != nil {
		return err
	}
	_ = conn.Close()
	if err := client.Ping(context.Background()).Err(); err != nil {
		return err // also while it loads its data
	}
	info, err := client.InfoMap(context.Background(), "server").Result()
	if err != nil {
		return err
	}
	if info["Server"]["process_id"] != fmt.Sprint(s.proc.Pid()) {
		return errors.New("another server has the port")
	}
	s.description = s.describe(info["Server"])
	return nil
}

// describe reads the server's version and mode. Valkey also reports a Redis version, for old clients.
func (s *Server) describe(info map[string]string) string {
	d, mode := "Redis "+info["redis_version"], info["redis_mode"]
	if v := info["valkey_version"]; v != "" {
		d, mode = "Valkey "+v, info["server_mode"]
	}
	if mode != "standalone" {
		d += ", " + mode
	}
	if s.certs != nil {
		d += ", TLS"
	}
	return d
}

func (s *Server) newClient() *redis.Client {
	return redis.NewClient(&redis.Options{
		Addr:                     s.addr,
		Password:                 s.password(),
		TLSConfig:                s.TLS(),
		DialTimeout:              clientTimeout,
		ReadTimeout:              OperationTimeout,
		MaxRetries:               -1,
		DialerRetries:            1,
		DisableIdentity:          true,
		ContextTimeoutEnabled:    true,
		PoolSize:                 1000, // after as many failed dials the pool keeps a goroutine for a second
		MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled},
	})
}

func (s *Server) password() string {
	if i := slices.Index(s.args, "--requirepass"); i >= 0 && i+1 < len(s.args) {
		return s.args[i+1]
	}
	return ""
}

func (s *Server) dataDir() string { return filepath.Join(s.dir, "data") }
func (s *Server) logFile() string { return filepath.Join(s.dir, "redis.log") }

func (s *Server) logTail() string {
	b, err := os.ReadFile(s.logFile())
	if err != nil {
		return err.Error()
	}
	return strings.TrimSpace(string(b[max(0, len(b)-logTailBytes):]))
}

const loopback = "127.0.0.1"

// FreeAddr returns a loopback address that is reserved until the test ends.
func FreeAddr(tb testing.TB) (string, error) {
	addr, release, err := port.Reserve()
	if err == nil {
		tb.Cleanup(release)
	}
	return addr, err
}
