package transport

import (
	"context"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/wire"
)

// form says how the arguments of a Command become a command of Redis.
type form uint8

const (
	plain    form = iota // The arguments are the whole command, and the last one is its key.
	setNX                // The arguments are the key, the value and the TTL.
	byDigest             // The arguments are the keys of a script, and then its other arguments.
	byText               // This is byDigest for a server that may not know the script.
)

// SetNX makes c a plain acquisition: SET key value NX PX ttl. The reply is "OK", or nil if the key exists.
func (c *Command) SetNX(key, value, ttl wire.Arg) {
	c.form, c.args = setNX, []wire.Arg{key, value, ttl}
}

// AskTTL makes a SetNX ask for the TTL of the key in the same round trip.
func (c *Command) AskTTL() { c.asksTTL = true }

// TTL returns the answer to AskTTL for a SetNX that was refused, and 0 without AskTTL. It returns unknown if PTTL has failed, or has
// found no key: a hook of the client that changes keys may not know that command.
func (c *Command) TTL(unknown time.Duration) time.Duration {
	if !c.asksTTL {
		return 0
	}
	if c.ttl == nil {
		return unknown
	}
	if ms, err := c.ttl.Int64(); err == nil && wire.TTL(ms) > 0 {
		return wire.TTL(ms)
	}
	return unknown
}

// Plain makes c a command whose last argument is its key. It needs a client with Process: see Node.CanProcess.
func (c *Command) Plain(args ...wire.Arg) { c.form, c.args = plain, args }

// CallScript makes c the call of a script by its digest. It needs at least one key. A first argument that is a string is a token.
func (c *Command) CallScript(s *wire.Script, keys []wire.Arg, args ...wire.Arg) {
	c.form, c.script, c.keys, c.args = byDigest, s, uint8(len(keys)), slices.Concat(keys, args)
}

// SendText makes a CallScript take one round trip even if the server has not loaded the script.
func (c *Command) SendText() { c.form = byText }

// ScriptArgs returns the arguments of CallScript that follow the keys.
func (c *Command) ScriptArgs() []wire.Arg { return c.args[c.keys:] }

// render makes what the client gets for one send of c. It never gets c.args, because its hooks may change the arguments in place, for
// example to put a prefix before each key. A repeat of the changed command would then go to another key.
func (c *Command) render(ctx context.Context) {
	switch c.form {
	case plain:
		c.cmd = redis.NewCmd(ctx, slices.Clone(c.args)...)
		c.cmd.SetFirstKeyPos(int8(len(c.args) - 1))
	case setNX:
		c.cmd = redis.NewCmd(ctx, "SET", c.args[0], c.args[1], "NX", "PX", c.args[2])
	case byDigest:
		c.cmd = c.renderScript(ctx, "EVALSHA", c.script.Digest)
	case byText:
		c.cmd = c.renderScript(ctx, "EVAL", c.script.Text)
	}
	if c.asksTTL {
		c.ttl = redis.NewCmd(ctx, "PTTL", c.args[0])
	}
}

func (c *Command) renderScript(ctx context.Context, name, script wire.Arg) *redis.Cmd {
	head := []wire.Arg{name, script, int(c.keys)}
	cmd := redis.NewCmd(ctx, slices.Concat(head, c.args)...)
	cmd.SetFirstKeyPos(int8(len(head)))
	return cmd
}

// runOnBasicNode runs c on a Client that has only SetNX and Eval.
func (c *Command) runOnBasicNode(ctx context.Context, n Client) (wire.Reply, error) {
	if c.form == setNX {
		ok, err := n.SetNX(ctx, c.key(), c.args[1], wire.TTL(c.args[2].(int64))).Result()
		if err == nil && !ok && c.asksTTL {
			c.ttl = n.Eval(ctx, wire.ReadTTL.Text, []string{c.key()})
		}
		if err != nil || !ok {
			return nil, err
		}
		return "OK", nil
	}
	keys := make([]string, c.keys)
	for i := range keys {
		keys[i], _ = c.args[i].(string)
	}
	return n.Eval(ctx, c.script.Text, keys, slices.Clone(c.ScriptArgs())...).Result()
}

// key returns the first key of the command. In a Cluster it decides to which server the command goes.
func (c *Command) key() string {
	at := 0
	if c.form == plain {
		at = len(c.args) - 1
	}
	key, _ := c.args[at].(string)
	return key
}

// secret returns the token in the command, which no error may contain, or "".
func (c *Command) secret() (token string) {
	switch {
	case c.form == setNX:
		token, _ = c.args[1].(string)
	case c.form != plain && len(c.ScriptArgs()) > 0:
		token, _ = c.ScriptArgs()[0].(string)
	}
	return token
}

// size returns about how many bytes the command is long.
func (c *Command) size() (n int) {
	if c.form == byText {
		n = len(c.script.Text)
	}
	for _, a := range c.args {
		if s, ok := a.(string); ok {
			n += len(s)
		}
	}
	return n
}
