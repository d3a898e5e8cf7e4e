package connect

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// socket is a connection that closes itself in two cases in which go-redis leaves it open:
//   - Its login fails. Before v9.23, go-redis drops such a connection without closing it.
//   - It stays idle. The pool checks only the connection that it takes next, so it would keep the extra connections of a stall for ever.
//
// A hook cannot do this: hooks do not see the connection of a command, and the clients for Sentinels have none. So a socket follows its own
// traffic. It is safe for concurrent use.
//
// Give it no further purpose, and delete it when go.mod requires go-redis v9.24. That version
// closes failed logins, and closes idle connections if ConnMaxLifetimeReapInterval is set. The
// throttle must then get the results of logins from the handshake hook.
type socket struct {
	net.Conn
	// report gets the error of the login, or nil if the server has accepted it.
	report func(error)
	// isPastLogin means that the first command after the login has been answered.
	isPastLogin atomic.Bool

	// idle closes the socket idleLimit after the dial, a step of the login, or a pooled command.
	idle      *time.Timer
	idleLimit time.Duration
	// isReading means that the socket is not idle: a subscription, for example, waits on it.
	isReading atomic.Bool

	mu sync.Mutex
	// pending is the command that waits for its reply, or "".
	pending string
	// lastError is the error in the last reply, or "".
	lastError refusal
	// failure is why the socket has closed itself.
	failure error
}

func newSocket(conn net.Conn, idleLimit time.Duration, report func(error)) *socket {
	s := &socket{Conn: conn, report: report, idleLimit: idleLimit}
	s.idle = time.AfterFunc(idleLimit, func() {
		if !s.isReading.Load() {
			_ = conn.Close()
		}
	})
	return s
}

// failedSocket returns a socket without a server, whose commands fail with err.
func failedSocket(err error) *socket {
	conn, _ := net.Pipe()
	s := newSocket(conn, maxIdleTime, func(error) {})
	s.fail(err)
	return s
}

func (s *socket) Write(b []byte) (n int, err error) {
	if s.isPastLogin.Load() {
		s.closeWhenIdle(isPooledCommand(commandName(b)))
		return s.Conn.Write(b)
	}
	if err = s.recordCommand(string(commandName(b))); err == nil {
		n, err = s.Conn.Write(b)
	}
	if err != nil {
		s.fail(err)
	}
	return n, err
}

// recordCommand returns an error if the command must not be sent.
func (s *socket) recordCommand(name string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.failure != nil:
		return s.takeFailure(name)
	case name == giveUpCommand && s.lastError != "":
		return s.lastError
	}
	s.pending = cmp.Or(s.pending, name) // A long command takes several writes.
	// If no command follows a SELECT, a user of Node.Client has sent it, and keeps the connection.
	mayBeAbandoned := isLoginStep(s.pending) && s.pending != "select"
	s.closeWhenIdle(mayBeAbandoned || isPooledCommand([]byte(s.pending)))
	return nil
}

// takeFailure returns the error for a command on a failed socket. The caller holds s.mu.
//
// Without a password, go-redis ignores a refused HELLO, so the next command gets the refusal too.
// go-redis takes that for a reply, and keeps the socket. Its pool cannot check a socket on Windows,
// so later commands must find a broken connection.
func (s *socket) takeFailure(command string) error {
	failure := s.failure
	if errors.As(failure, new(refusal)) && command != "hello" && command != "auth" {
		s.failure = fmt.Errorf("%w after a refused login: %v", io.EOF, failure)
	}
	return failure
}

func (s *socket) closeWhenIdle(mayClose bool) {
	if mayClose {
		s.idle.Reset(s.idleLimit)
	} else {
		s.idle.Stop()
	}
}

// isPooledCommand reports whether a connection is back in its pool soon after this command. That holds for the commands of a Manager, which
// writes their names in upper case. After other commands, a subscription or a user of Node.Client may keep the connection.
func isPooledCommand(name []byte) bool {
	switch string(name) {
	case "EVALSHA", "EVAL", "SET", "PTTL", "PUBSUB", "INFO", "sentinel", "cluster":
		return true
	default:
		return false
	}
}

func (s *socket) Read(b []byte) (int, error) {
	s.isReading.Store(true)
	n, err := s.Conn.Read(b)
	s.isReading.Store(false)
	switch {
	case s.isPastLogin.Load():
	case n > 0:
		s.onReply(b[:n])
	case err != nil:
		err = s.onReadError(err)
	}
	return n, err
}

func (s *socket) onReply(reply []byte) {
	switch outcome, text := s.recordReply(reply); outcome {
	case loginAccepted:
		s.isPastLogin.Store(true)
		s.report(nil)
	case loginMissing:
		s.isPastLogin.Store(true)
		s.report(text)
	case loginRefused:
		s.fail(text)
	case notRedis:
		s.fail(io.EOF)
	}
}

func (s *socket) recordReply(reply []byte) (loginOutcome, refusal) {
	s.mu.Lock()
	defer s.mu.Unlock()
	command := s.pending
	s.pending, s.lastError = "", errorIn(reply, command)
	return judgeReply(reply, command), s.lastError
}

// onReadError returns the error that go-redis gets for a read that has failed.
func (s *socket) onReadError(err error) error {
	s.mu.Lock()
	pending, failure := s.pending, s.failure
	s.mu.Unlock()
	switch {
	case errors.As(failure, new(refusal)):
		// A subscription would take the refusal for a reply, and keep reading.
	case failure != nil:
		return failure // go-redis peeks before it reads, and reports only the second error.
	case isLoginStep(pending):
		s.fail(err)
	}
	return err
}

// fail closes the socket. Only the first call counts.
func (s *socket) fail(err error) {
	s.mu.Lock()
	isFirst := s.failure == nil
	if isFirst {
		s.failure = err
	}
	s.mu.Unlock()
	if isFirst {
		_ = s.Close()
		s.report(err)
	}
}

func (s *socket) Close() error {
	s.idle.Stop()
	return s.Conn.Close()
}

func (s *socket) SetReadDeadline(t time.Time) error { return s.unlessFailed(s.Conn.SetReadDeadline(t)) }
func (s *socket) SetWriteDeadline(t time.Time) error {
	return s.unlessFailed(s.Conn.SetWriteDeadline(t))
}

// unlessFailed drops the error of a deadline after a failure, so that go-redis goes on to Write and learns the cause.
func (s *socket) unlessFailed(err error) error {
	if err == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failure != nil {
		return nil
	}
	return err
}

// SyscallConn lets the pool of go-redis drop an idle connection that either side has closed.
func (s *socket) SyscallConn() (syscall.RawConn, error) {
	if conn, ok := s.Conn.(syscall.Conn); ok {
		return conn.SyscallConn()
	}
	return nil, net.ErrClosed
}
