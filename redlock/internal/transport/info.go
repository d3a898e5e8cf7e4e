package transport

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/wire"
)

// This file tells scripts which server they run on if they may not call INFO themselves, as on Redis Cloud.

// infoInterval is for how long a node is not asked for INFO in a way that it has refused. Each refusal is an entry in the ACL log.
const infoInterval = 10 * time.Minute

// identityFields are the fields of INFO that scripts read.
var identityFields = []string{"run_id", "master_replid", "second_repl_offset", "role"}

// infoRefusal records that a node has refused INFO in a script.
type infoRefusal struct {
	at      time.Time
	outside error // outside says why INFO cannot be sent outside a script either, or is nil.
}

var (
	errServerChanged = errors.New("INFO has not confirmed that the server is still the same")
	errCannotAsk     = errors.New("the client cannot send INFO to the server of a key")
)

// refusedInfo returns the current refusal, or nil.
func (n *Node) refusedInfo() *infoRefusal {
	if r := n.infoRefusal.Load(); r != nil && time.Since(r.at) < infoInterval {
		return r
	}
	return nil
}

// recordInfoRefusal is called when a script has failed with wire.NoInfo.
func (n *Node) recordInfoRefusal() {
	if n.refusedInfo() != nil {
		return
	}
	r := &infoRefusal{at: time.Now()}
	if !CanWait(n.client) {
		r.outside = errCannotAsk
	}
	n.infoRefusal.Store(r)
}

// ForbidsInfo reports whether the user may not send INFO.
func (n *Node) ForbidsInfo() bool {
	r := n.refusedInfo()
	return r != nil && IsNoPermission(r.outside)
}

// tellInfo completes the commands that need INFO. It returns the identity of the server that it has told them, or "" if it has told them
// none. The identity must still hold after they have run. After an error the commands must not be sent.
func (s *sender) tellInfo(ctx context.Context, commands []*Command) (told string, err error) {
	r := s.refusedInfo()
	if r == nil || !slices.ContainsFunc(commands, func(c *Command) bool { return c.NeedsInfo }) {
		return "", nil
	}
	argument := wire.WithoutInfo
	if r.outside == nil {
		switch told, err = identityIn(s.ask(ctx, "INFO")); {
		case err == nil:
			argument = told
		case IsReply(err) && !IsUnavailable(err):
			s.infoRefusal.Store(&infoRefusal{at: r.at, outside: err})
		default:
			return "", err
		}
	}
	for _, c := range commands {
		if c.NeedsInfo {
			c.args[len(c.args)-1] = argument
		}
	}
	return told, nil
}

// AskInfo calls then with a section of INFO, if the server that has key answers. It does not block.
func (n *Node) AskInfo(key, section string, then func(info string)) {
	if !CanWait(n.client) {
		return
	}
	n.Spawn(func() {
		if info, err := n.senderFor(key).ask(n.contexts.forBatch(nil), "INFO", section).Text(); err == nil {
			then(info)
		}
	})
}

// ask sends one command without a key to the server. It needs CanWait.
func (s *sender) ask(ctx context.Context, args ...wire.Arg) *redis.Cmd {
	pipe, err := s.pipelineToServer()
	if err != nil {
		return redis.NewCmdResult(nil, err)
	}
	cmd := appendCommand(ctx, pipe, args...)
	_, _ = pipe.Exec(ctx) // The command carries the error.
	return cmd
}

// identityIn returns the lines of INFO that lib/node.lua reads.
func identityIn(info *redis.Cmd) (string, error) {
	text, err := info.Text()
	if err != nil {
		return "", err
	}
	identity := "#\n" // The identity is never empty, because "" means that there is none.
	for line := range strings.Lines(text) {
		if name, _, _ := strings.Cut(line, ":"); slices.Contains(identityFields, name) {
			identity += line
		}
	}
	return identity, nil
}
