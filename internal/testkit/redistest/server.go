// Package redistest gives tests real Redis: redis-server processes that can be killed, frozen and restarted, as single servers, a
// Redis Cluster or a Sentinel deployment; servers from the environment; and a TCP proxy that disturbs the network.
package redistest

import (
	"crypto/tls"
	"errors"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/process"
)

// OperationTimeout is the time for one command to a real server, in tests that are not about timeouts. A busy machine can miss the
// library's default of 500 ms.
const OperationTimeout = 5 * time.Second

const (
	readyTimeout  = 30 * time.Second       // how long a server may take until it answers
	probeInterval = 5 * time.Millisecond   // between two looks whether it does
	attempts      = 5                      // another program can take a port before the server has it
	attemptPause  = 100 * time.Millisecond // between two of them
	clientTimeout = 2 * time.Second        // how long a connection may take to open
	logTailBytes  = 2000                   // how much of a server's log an error quotes
)

// Server is a redis-server process that ends with the test. It listens on the loopback interface only, and keeps its address and
// its folder when it restarts. Methods are safe for concurrent use. They fail the test on errors, so call them from the test's
// goroutine.
type Server struct {
	tb       testing.TB
	binary   string
	launcher []string // It runs in the place of binary, if it is set.
	dir      string   // the log, and the data in a folder of their own
	args     []string // what the options add
	env      []string // likewise
	certs    *Certificates
	bus      bool   // it is a node of a Cluster, and has a port for other nodes
	sentinel string // it is a Sentinel, with this configuration
	addr     string
	busPort  string
	client   *redis.Client

	mu          sync.Mutex
	proc        *process.Process // the latest one, it may have exited
	frozen      bool             // by Stop
	description string           // what it says that it is
}

// Option changes the configuration of a server.
type Option func(*Server)

// WithAOF makes the server write each command to disk before it acknowledges it, so Restart keeps all data. Without it nothing is
// written.
func WithAOF() Option { return WithArgs("--appendonly", "yes", "--appendfsync", "always") }

// WithEnv adds variables to the server's environment, each as name=value.
func WithEnv(variables ...string) Option {
	return func(s *Server) { s.env = append(s.env, variables...) }
}

// WithArgs appends args to the server's command line. With "--requirepass" and a password, Client uses that password.
func WithArgs(args ...string) Option {
	return func(s *Server) { s.args = append(s.args, args...) }
}

// WithLauncher starts the server through a command, such as the script of a container. The command gets the server's arguments after
// its own, and must replace itself with the server.
func WithLauncher(command ...string) Option {
	return func(s *Server) { s.launcher = command }
}

// WithClusterMode makes the server a node of a Redis Cluster that has no other nodes and no slots. Its port for other nodes is free.
func WithClusterMode() Option {
	return func(s *Server) { s.bus = true }
}

// WithTLS makes the server accept only TLS connections of clients with a certificate, which is Redis's default. c.ClientConfig
// returns the configuration for a client.
func WithTLS(c *Certificates) Option {
	return func(s *Server) { s.certs = c }
}

// Start starts a server, and waits until it answers.
func Start(tb testing.TB, opts ...Option) *Server {
	tb.Helper()
	return StartN(tb, 1, opts...)[0]
}

// StartN starts n independent servers, and waits until all answer.
func StartN(tb testing.TB, n int, opts ...Option) []*Server {
	tb.Helper()
	binary := lookup(tb)
	servers := make([]*Server, n)
	for i := range servers {
		servers[i] = newServer(tb, binary, opts)
	}
	startAll(tb, servers)
	return servers
}

// startAll starts servers concurrently, and waits until all answer.
func startAll(tb testing.TB, servers []*Server) {
	tb.Helper()
	errs := make([]error, len(servers))
	var wg sync.WaitGroup
	for i, s := range servers {
		wg.Go(func() { errs[i] = s.startAnywhere() })
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		tb.Fatalf("cannot start redis-server: %v", err)
	}
	if _, bench := tb.(*testing.B); bench {
		return // which prints what it logs among its results
	}
	for _, s := range servers {
		tb.Logf("started %s at %s", s.Description(), s.addr)
	}
}

func newServer(tb testing.TB, binary string, opts []Option) *Server {
	s := &Server{tb: tb, binary: binary, dir: tb.TempDir()}
	for _, o := range opts {
		o(s)
	}
	tb.Cleanup(s.end)
	return s
}

// Addr returns the server's host:port.
func (s *Server) Addr() string { return s.addr }

// Description returns the server's name and version, such as "Valkey 8.1.1" or "Redis 8.0.2, cluster, TLS".
func (s *Server) Description() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.description
}

// Client returns a client for inspecting the server. Each call returns the same one. It repeats no command, and is closed when
// the test ends.
func (s *Server) Client() *redis.Client { return s.client }

// TLS returns the TLS configuration for clients, or nil for a server without TLS.
func (s *Server) TLS() *tls.Config {
	if s.certs == nil {
		return nil
	}
	return s.certs.ClientConfig()
}

// Pid returns the server's process ID, or the last one after Kill.
func (s *Server) Pid() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.proc.Pid()
}

// Kill ends the server with SIGKILL, even if it is frozen, and waits for its end.
func (s *Server) Kill() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.kill()
}

// Stop freezes the server with SIGSTOP until Continue, and waits until it is frozen. Its connections stay open, and the kernel
// accepts new ones, but nothing is answered.
func (s *Server) Stop() {
	s.tb.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.try("stop", s.proc.Stop)
	s.frozen = true
}

// Continue ends Stop. The server then answers the commands that it has received in the meantime.
func (s *Server) Continue() {
	s.tb.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.try("continue", s.proc.Continue)
	s.frozen = false
}

// Restart kills the server if it is running, and starts it at the same address with its persisted data: all data with WithAOF,
// otherwise none.
func (s *Server) Restart() {
	s.tb.Helper()
	s.restart(false)
}

// RestartEmpty is Restart after the data files have been removed.
func (s *Server) RestartEmpty() {
	s.tb.Helper()
	s.restart(true)
}

func (s *Server) restart(empty bool) {
	s.tb.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.kill()
	if empty {
		if err := os.RemoveAll(s.dataDir()); err != nil {
			s.tb.Fatalf("cannot remove the data of redis-server at %s: %v", s.addr, err)
		}
	}
	if err := s.start(func() error { return nil }); err != nil {
		s.tb.Fatalf("cannot restart redis-server at %s: %v", s.addr, err)
	}
}

// end is the cleanup.
func (s *Server) end() {
	if s.client != nil {
		_ = s.client.Close()
	}
	s.Kill()
}

func (s *Server) try(what string, do func() error) {
	s.tb.Helper()
	if err := do(); err != nil {
		s.tb.Fatalf("cannot %s redis-server at %s: %v", what, s.addr, err)
	}
}

func (s *Server) kill() {
	if s.proc != nil {
		s.proc.Kill()
	}
	s.frozen = false
}

// isRunning reports whether the process runs and is not frozen.
func (s *Server) isRunning() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.proc.HasExited() && !s.frozen
}
