package transport

import (
	"context"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/wire"
)

// scriptKeysAt is the index of the first key in the call of a script. The command, the script and the number of keys come before it.
const scriptKeysAt = 3

// SetNX makes c a plain acquisition: SET key value NX PX ttl. The reply is "OK", or nil if the key exists.
func (c *Command) SetNX(key, value, ttl wire.Arg) {
	c.args, c.keyAt = []wire.Arg{"SET", key, value, "NX", "PX", ttl}, 1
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
func (c *Command) Plain(args ...wire.Arg) { c.args, c.keyAt = args, int8(len(args)-1) }

// CallScript makes c the call of a script by its digest. A first argument that is a string is a token.
func (c *Command) CallScript(s *wire.Script, keys []wire.Arg, args ...wire.Arg) {
	c.args = make([]wire.Arg, 0, scriptKeysAt+len(keys)+len(args))
	c.args = append(c.args, "EVALSHA", s.Digest, len(keys))
	c.args = append(c.args, keys...)
	c.args = append(c.args, args...)
	c.script, c.keyAt = s, scriptKeysAt
}

// ScriptArgs returns the arguments of CallScript that follow the keys.
func (c *Command) ScriptArgs() []wire.Arg { return c.args[scriptKeysAt+c.args[2].(int):] }

// useScriptText makes c carry the text of its script in place of the digest.
func (c *Command) useScriptText() {
	c.args[0], c.args[1], c.script = "EVAL", c.script.Text, nil
}

// renderForClient makes what the client gets for one send of c. The client gets a copy of the arguments, because its hooks may change
// them in place, for example to put a prefix before each key. A repeat of the changed command would then go to another key.
func (c *Command) renderForClient(ctx context.Context) {
	c.cmd = redis.NewCmd(ctx, slices.Clone(c.args)...)
	c.cmd.SetFirstKeyPos(c.keyAt)
	if c.asksTTL {
		c.ttl = redis.NewCmd(ctx, "PTTL", c.args[c.keyAt])
	}
}

// runOnBasicNode runs c on a Client that has only SetNX and Eval.
func (c *Command) runOnBasicNode(ctx context.Context, n Client) (wire.Reply, error) {
	if !c.isScript() {
		ok, err := n.SetNX(ctx, c.key(), c.args[2], wire.TTL(c.args[5].(int64))).Result()
		if err == nil && !ok && c.asksTTL {
			c.ttl = n.Eval(ctx, wire.ReadTTL.Text, []string{c.key()})
		}
		if err != nil || !ok {
			return nil, err
		}
		return "OK", nil
	}
	text, _ := c.args[1].(string)
	if c.script != nil {
		text = c.script.Text
	}
	keys := make([]string, c.args[2].(int))
	for i := range keys {
		keys[i], _ = c.args[scriptKeysAt+i].(string)
	}
	return n.Eval(ctx, text, keys, slices.Clone(c.ScriptArgs())...).Result()
}

// key returns the first key of the command. In a Cluster it decides to which server the command goes.
func (c *Command) key() string {
	key, _ := c.args[c.keyAt].(string)
	return key
}

// secret returns the token in the command, which no error may contain, or "".
func (c *Command) secret() (token string) {
	switch {
	case c.args[0] == "SET":
		token, _ = c.args[2].(string)
	case c.isScript() && len(c.ScriptArgs()) > 0:
		token, _ = c.ScriptArgs()[0].(string)
	}
	return token
}

func (c *Command) isScript() bool { return c.args[0] == "EVALSHA" || c.args[0] == "EVAL" }

// size returns about how many bytes the command is long.
func (c *Command) size() (n int) {
	for _, a := range c.args {
		if s, ok := a.(string); ok {
			n += len(s)
		}
	}
	return n
}
