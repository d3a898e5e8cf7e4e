package transport

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/wire"
)

// Command is one command for one node. Set its fields, give it its text with SetNX, CallScript or Plain, and submit it.
type Command struct {
	Ctx        context.Context // The hooks of the client see the values of the caller's context.
	Node       int             // The Handler learns the index of the node from this field.
	Handler    Handler
	SendBefore time.Time // The command is not sent after this time. Zero means no limit.

	// Again, if set, sees each reply before the Handler. If it gives the command a new text and reports true, the command is sent again,
	// and the Handler does not get this reply.
	Again func(c *Command, value wire.Reply, err error) bool

	Urgent     bool // The command, such as a renewal or a release, goes before those that are not urgent.
	Retryable  bool // The command, such as a read, may be sent again after any error that breaks its connection.
	Replicated bool // The command waits for Options.ReplicaAcks replicas. Unconfirmed returns the result.
	NeedsInfo  bool // The command is a script whose last argument is wire.AskInfo.

	form    form
	asksTTL bool
	keys    uint8 // So many of args are the keys of script.
	args    []wire.Arg
	script  *wire.Script

	cmd         *redis.Cmd // The client has got this for the latest send.
	ttl         *redis.Cmd // This PTTL is sent right after cmd, in case that is refused.
	unconfirmed error

	mu        sync.Mutex
	withdrawn bool // The command will never be sent.
	isLast    bool // StopRepeats was called.

	repeats, maxRepeats uint8     // The sender counts the repeats after broken connections, and writes repeats under mu.
	sent                time.Time // The time is zero while the command waits to be sent, unless an earlier copy may have been executed.
}

// Handler gets the reply to a command. OnReply is called once: with the answer, with an error, or with errNotSent
// if the command will never be sent. It must not block.
type Handler interface {
	OnReply(c *Command, value any, err error)
}

// HandlerFunc is a function as a Handler.
type HandlerFunc func(c *Command, value any, err error)

func (f HandlerFunc) OnReply(c *Command, v any, err error) { f(c, v, err) }

// Repeated reports whether c was sent again after its connection broke. The earlier copy may have been executed, or still may be.
// Only the Handler may call it.
func (c *Command) Repeated() bool { return c.repeats > 0 }

// StopRepeats keeps c from being sent again if its connection breaks. It reports false if that has happened already.
func (c *Command) StopRepeats() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.isLast = true
	return c.repeats == 0
}

// countRepeat reports whether c may be sent once more, and counts that.
func (c *Command) countRepeat() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isLast || c.repeats == c.maxRepeats {
		return false
	}
	c.repeats++
	return true
}

// reply ends c.
func (c *Command) reply(value wire.Reply, err error) {
	if err != nil && c.Repeated() {
		err = Uncertain(err)
	}
	c.Handler.OnReply(c, value, err)
}

// Withdraw keeps c from being sent. It reports false if c has been sent already.
func (c *Command) Withdraw() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.withdrawn = c.withdrawn || c.sent.IsZero()
	return c.withdrawn
}

// sentAt returns when c was sent, or the zero Time if it has not been sent.
func (c *Command) sentAt() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sent
}

// markSent records that c is being sent, or returns why it must not be sent any more.
func (c *Command) markSent(now time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.withdrawn:
		return ErrWithdrawn
	case !c.SendBefore.IsZero() && now.After(c.SendBefore):
		return errQueuedTooLong
	}
	c.sent = now
	return nil
}

// markUnsent records that c has to be sent again. Unless a copy may have been executed, it can be withdrawn again.
func (c *Command) markUnsent() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.Repeated() {
		c.sent = time.Time{}
	}
}

var (
	// errNotSent says that a command was not sent, and never will be.
	errNotSent = errors.New("not sent")

	errQueueFull     = errors.Join(errNotSent, errors.New("too many commands are waiting for this node"))
	errQueuedTooLong = errors.Join(errNotSent, errors.New("earlier commands kept the node busy, or are not answered"))

	// ErrWithdrawn is the reply to a command after Withdraw.
	ErrWithdrawn = errors.Join(errNotSent, errors.New("withdrawn before its turn came"))
)

// LastSent returns when the last of the commands was sent, or the zero Time if none was sent.
func LastSent(commands []Command) (last time.Time) {
	for i := range commands {
		if at := commands[i].sentAt(); at.After(last) {
			last = at
		}
	}
	return last
}
