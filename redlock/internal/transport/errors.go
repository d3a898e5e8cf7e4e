package transport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/wire"
)

// NoAnswer is the error of a node that did not answer within a time. Its text is only made if somebody reads it.
type NoAnswer struct {
	Within time.Duration
	unsent bool
}

// NoAnswerTo returns the error of a node that did not answer c within a time.
func NoAnswerTo(c *Command, within time.Duration) error { return NoAnswer{within, c.sentAt().IsZero()} }

func (e NoAnswer) Error() string {
	if e.unsent {
		return fmt.Sprintf("did not answer earlier commands, so this one was not sent within %v: %v", e.Within, context.DeadlineExceeded)
	}
	return fmt.Sprintf("did not answer within %v: %v", e.Within, context.DeadlineExceeded)
}

func (NoAnswer) Unwrap() error { return context.DeadlineExceeded }

// withoutToken removes a token from an error. A server may quote the arguments of a command that it rejects, even shortened.
func withoutToken(err error, value string) error {
	if err == nil {
		return nil
	}
	token := value[:min(len(value), wire.TokenLength)]
	for n := len(token); n >= wire.TokenLength/4; n-- {
		if !strings.Contains(err.Error(), token[:n]) {
			continue
		}
		text := strings.ReplaceAll(err.Error(), token[:n], "(token)")
		if IsReply(err) {
			return replyError(text)
		}
		return errors.New(text)
	}
	return err
}

// replyError is an answer of the server whose text has been changed.
type replyError string

func (e replyError) Error() string { return string(e) }
func (replyError) RedisError()     {}

// errRedirected replaces the MOVED with which a Cluster client gives up. MOVED is permanent for other clients, but not for this one.
var errRedirected = replyError("TRYAGAIN the primaries of the Cluster redirected the command too often: the slot is being moved")

// NotExecuted reports whether err proves that the node never executes the command. After any other error it may: the reply may
// be lost, or a proxy may have answered while the server still executes the command.
func NotExecuted(err error) bool {
	var uncertain uncertainError
	if errors.As(err, &uncertain) {
		return false
	}
	var dial *net.OpError
	return isScriptCheck(err) ||
		isRefusal(err) ||
		errors.Is(err, errNotSent) ||
		errors.Is(err, redis.ErrPoolTimeout) ||
		errors.Is(err, redis.ErrClosed) ||
		errors.As(err, &dial) && dial.Op == "dial"
}

// Uncertain wraps an error that does not prove whether a command was executed, such as that of the last of several copies.
func Uncertain(err error) error { return uncertainError{err} }

type uncertainError struct{ error }

func (e uncertainError) Unwrap() error { return e.error }

// refusals are prefixes of the errors that a server returns before it executes a command, or that end our scripts before they
// write.
var refusals = []string{
	"NOSCRIPT", "NOAUTH", "NOPERM", "WRONGPASS", "MOVED", "ASK", "TRYAGAIN", "CROSSSLOT", "READONLY", "LOADING",
	"MASTERDOWN", "CLUSTERDOWN", "OOM", "MISCONF", "NOREPLICAS", "BUSY", "WRONGTYPE", wire.BadCounter,
	wire.UnknownCommand, "ERR syntax error", "ERR invalid expire time", "ERR wrong number of arguments",
	wire.TooManyClients, "ERR This instance has cluster support disabled", wire.UnauthenticatedLength,
}

// isRefusal reports whether err is one of the refusals.
func isRefusal(err error) bool {
	return isForbiddenInScript(err) || slices.ContainsFunc(refusals, func(code string) bool { return hasCode(err, code) })
}

// IsReply reports whether err is a reply of the server or a proxy, and not an error of the connection.
func IsReply(err error) bool {
	var reply redis.Error
	return errors.As(err, &reply)
}

// isBrokenConnection reports whether the connection was broken, so that another connection may work.
func isBrokenConnection(err error) bool {
	var timeout net.Error
	return !IsReply(err) && !NotExecuted(err) &&
		!errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, context.Canceled) && !(errors.As(err, &timeout) && timeout.Timeout())
}

// isClosedByPeer tells the errors of a broken connection from those of hooks and certificates.
func isClosedByPeer(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.As(err, new(*net.OpError))
}

// IsPermanent reports whether another attempt would fail in the same way.
func IsPermanent(err error) bool {
	return errors.Is(err, redis.ErrClosed) || IsForbidden(err) || slices.ContainsFunc([]string{
		wire.BadCounter, "CROSSSLOT", "WRONGTYPE", "MOVED",
	}, func(code string) bool { return hasCode(err, code) })
}

// IsForbidden reports whether the user may not send the command, or the server does not have it.
func IsForbidden(err error) bool {
	return hasCode(err, "NOPERM") || hasCode(err, wire.UnknownCommand) || isForbiddenInScript(err)
}

// forbiddenInScript has what Redis 6, 7.0, later versions and Valkey say when a script calls a forbidden command. These errors have no code
// of their own.
var forbiddenInScript = []string{"The user executing the script", "ACL failure in script", "command called from"}

func isForbiddenInScript(err error) bool {
	return IsReply(err) && slices.ContainsFunc(forbiddenInScript, func(s string) bool { return strings.Contains(err.Error(), s) })
}

// IsUnauthenticated reports whether the server refused the client's password, perhaps only while it is being changed.
func IsUnauthenticated(err error) bool {
	return hasCode(err, "NOAUTH") || hasCode(err, "WRONGPASS") || hasCode(err, wire.UnauthenticatedLength)
}

// UseClusterClient is the advice for a client of one server that has met a Cluster.
const UseClusterClient = "begin its address with redis-cluster:// (rediss-cluster:// for TLS), or make its client with redis.NewClusterClient"

// WithAdvice adds to a permanent error how to fix it.
func WithAdvice(err error) error {
	advice := ""
	switch {
	case errors.As(err, new(wire.SettingError)):
		return err
	case errors.Is(err, redis.ErrClosed):
		advice = "the client was closed before the Manager: close the Manager first"
	case hasCode(err, "MOVED"):
		advice = "it is a node of a Redis Cluster: " + UseClusterClient
	case IsForbidden(err):
		advice = "leases need SET, GET, DEL, PEXPIRE, PTTL, EVAL and EVALSHA, INCR for fencing tokens, and WAIT for ReplicaAcks: allow them to this user"
	case hasCode(err, "CROSSSLOT"):
		advice = "give the keys of a lock one hash tag, such as {orders}:lock and {orders}:fence"
	case IsUnauthenticated(err):
		advice = "check the user and the password of the client"
	default:
		return err
	}
	return fmt.Errorf("%w (%s)", err, advice)
}

// IsWrongType reports whether the key is not a string, and so not a lease.
func IsWrongType(err error) bool { return hasCode(err, "WRONGTYPE") }

func hasCode(err error, code string) bool {
	if err == nil {
		return false
	}
	var reply redis.Error
	return errors.As(err, &reply) && strings.HasPrefix(reply.Error(), code)
}

// scriptCheckError says why an acquisition was not sent.
type scriptCheckError struct{ error }

func (e scriptCheckError) Unwrap() error { return e.error }

func isScriptCheck(err error) bool {
	var p scriptCheckError
	return errors.As(err, &p)
}

// IsUnavailable reports whether a server that returns err refuses all other commands too, for now or for this client.
func IsUnavailable(err error) bool {
	return IsUnauthenticated(err) || wire.IsFromSentinels(err) || slices.ContainsFunc([]string{
		"LOADING", "BUSY", "MASTERDOWN", "CLUSTERDOWN", wire.TooManyClients,
	}, func(code string) bool { return hasCode(err, code) })
}

// hidesRedirect reports whether a former primary of a Cluster may return err instead of MOVED.
// A wrong password does not count, because a reload would only try it on every other server.
func hidesRedirect(err error) bool { return IsUnavailable(err) && !IsUnauthenticated(err) }

// isDemoted reports whether err is what a former primary says to a write. Redis 6 puts the code of a script's error into the text.
func isDemoted(err error) bool {
	return IsReply(err) && (strings.Contains(err.Error(), "NOREPLICAS ") || strings.Contains(err.Error(), "READONLY "))
}

// IsNoPermission reports whether the user may not send the command, or not with its keys.
func IsNoPermission(err error) bool { return hasCode(err, "NOPERM") }

// IsSlotMoving reports whether the keys of a command are not all on one primary of a Cluster at the moment.
func IsSlotMoving(err error) bool { return hasCode(err, "TRYAGAIN") }
