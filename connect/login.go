package connect

import (
	"bytes"
	"errors"
	"io"
	"net"
	"strings"
	"syscall"

	"github.com/ndyakov/go-redlock/internal/wire"
)

// This file decides what the first commands, replies and errors of a connection say about its login. It does no I/O.

// giveUpCommand tells a socket that no further password will be tried. The socket closes itself instead of sending the command.
const giveUpCommand = "quit"

// refusal is an error reply of Redis that this package repeats or has reworded.
type refusal string

func (r refusal) Error() string { return string(r) }
func (refusal) RedisError()     {}

// unknownCommand replaces the server's error, which quotes the arguments, including the password.
func unknownCommand(name string) refusal { return refusal(wire.UnknownCommand + " " + name) }

// loginOutcome is what one reply says about a login.
type loginOutcome uint8

const (
	loginContinues loginOutcome = iota // Another step or another password may follow.
	loginAccepted                      // The server has taken the first command after the login.
	loginRefused                       // The connection is useless.
	loginMissing                       // The server wants a password. go-redis has none, and keeps the connection.
	notRedis                           // Another kind of server has answered.
)

// commandName returns the name of the first command in a request such as "*2\r\n$5\r\nhello\r\n…".
func commandName(request []byte) (name []byte) {
	for range 3 {
		name, request, _ = bytes.Cut(request, []byte("\r\n"))
	}
	return name
}

// isLoginStep reports whether go-redis or the tracker sends a command before the pool gets the connection.
func isLoginStep(command string) bool {
	return command == "hello" || command == "auth" || command == "select" || command == "info"
}

// errorIn returns the error with which a reply to command begins, or "".
func errorIn(reply []byte, command string) refusal {
	line, _, isComplete := bytes.Cut(reply, []byte("\r\n"))
	text, isError := strings.CutPrefix(string(line), "-")
	switch {
	case !isComplete || !isError:
		return ""
	case strings.HasPrefix(text, wire.UnknownCommand):
		return unknownCommand(command)
	default:
		return refusal(text)
	}
}

// judgeReply takes the first bytes of the reply to command. The command is "" for the rest of a long reply, and for the error that a full
// server sends unasked.
func judgeReply(reply []byte, command string) loginOutcome {
	const helloReplyTypes = "%*->|" // A map, an array or an error, which may follow a push message or an attribute.
	text := string(errorIn(reply, command))
	switch {
	case strings.HasPrefix(text, wire.TooManyClients), strings.HasPrefix(text, "DENIED"):
		return loginRefused
	case command == "select" && text != "":
		return loginRefused
	case command == "hello" && strings.IndexByte(helloReplyTypes, reply[0]) < 0:
		return notRedis
	case isLoginStep(command), command == "":
		return loginContinues
	case strings.HasPrefix(text, "NOAUTH"), strings.HasPrefix(text, wire.UnauthenticatedLength):
		return loginMissing
	default:
		return loginAccepted
	}
}

// isRefusal reports whether a login has failed because the server does not want it. A connection that is closed without TLS and without a
// reply does not count, because a proxy does that during a failover.
func isRefusal(err error) bool {
	return errors.As(err, new(refusal)) || errors.Is(err, errClosedAtHandshake) || isTLSAlert(err)
}

func isTLSAlert(err error) bool {
	for op := new(net.OpError); errors.As(err, &op); err = op.Err {
		if op.Op == "remote error" {
			return true
		}
	}
	return false
}

func isClosedByServer(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}
