package transport

import (
	"context"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/wire"
)

// SetNX makes c a plain acquisition: SET key value NX PX ttl. The reply is "OK", or nil if the key exists.
func (c *Command) SetNX(key, value, ttl wire.Arg) {
	c.secret, _ = value.(string)
	c.cmd = redis.NewCmd(c.Ctx, "SET", key, value, "NX", "PX", ttl)
}

// AskTTL makes a SetNX ask for the TTL of the key in the same round trip.
func (c *Command) AskTTL() { c.ttl = redis.NewCmd(c.Ctx, "PTTL", c.cmd.Args()[1]) }

// TTL returns the answer to AskTTL, or unknown if there is none: PTTL may be forbidden. Without AskTTL it returns 0.
func (c *Command) TTL(unknown time.Duration) time.Duration {
	if c.ttl == nil {
		return 0
	}
	if ms, err := c.ttl.Int64(); err == nil {
		return wire.TTL(ms)
	}
	return unknown
}

// Plain makes c a command whose last argument is its key. It needs a client with Process: see Node.CanProcess.
func (c *Command) Plain(args ...wire.Arg) {
	c.cmd = redis.NewCmd(c.Ctx, args...)
	c.cmd.SetFirstKeyPos(int8(len(args) - 1))
}

// CallScript makes c the call of a script by its digest. A first argument that is a string is a token.
func (c *Command) CallScript(s *wire.Script, keys []any, args ...any) {
	cmdArgs := make([]any, 0, 3+len(keys)+len(args))
	cmdArgs = append(cmdArgs, "EVALSHA", s.Digest, len(keys))
	cmdArgs = append(cmdArgs, keys...)
	cmdArgs = append(cmdArgs, args...)
	c.script = s
	c.cmd = redis.NewCmd(c.Ctx, cmdArgs...)
	c.cmd.SetFirstKeyPos(3)
	if len(args) > 0 {
		c.secret, _ = args[0].(string)
	}
}

// ScriptArgs returns the arguments of CallScript that follow the keys.
func (c *Command) ScriptArgs() []wire.Arg {
	args := c.cmd.Args()
	return args[3+args[2].(int):]
}

// evalCommand returns cmd, which calls s by its digest, with the text of s instead.
func evalCommand(s *wire.Script, cmd *redis.Cmd) *redis.Cmd {
	args := append([]any{"EVAL", s.Text}, cmd.Args()[2:]...)
	full := redis.NewCmd(context.Background(), args...)
	full.SetFirstKeyPos(3)
	return full
}

// runOnBasicNode runs c on a Client that has only SetNX and Eval.
func (c *Command) runOnBasicNode(ctx context.Context, n Client) (any, error) {
	args := c.cmd.Args()
	if !c.isScript() {
		key, _ := args[1].(string)
		ok, err := n.SetNX(ctx, key, args[2], wire.TTL(args[5].(int64))).Result()
		if err == nil && !ok && c.ttl != nil {
			if ms, err := n.Eval(ctx, wire.ReadTTL.Text, []string{key}).Int64(); err == nil {
				c.ttl.SetVal(ms)
			}
		}
		if err != nil || !ok {
			return nil, err
		}
		return "OK", nil
	}
	text, _ := args[1].(string)
	if c.script != nil {
		text = c.script.Text
	}
	keys := make([]string, args[2].(int))
	for i := range keys {
		keys[i], _ = args[3+i].(string)
	}
	return n.Eval(ctx, text, keys, args[3+len(keys):]...).Result()
}

// key returns the first key of the command. In a Cluster it decides to which server the command goes.
func (c *Command) key() string {
	args := c.cmd.Args()
	at := 1
	if c.isScript() {
		at = 3
	}
	if at >= len(args) {
		return ""
	}
	key, _ := args[at].(string)
	return key
}

func (c *Command) isScript() bool { return c.cmd.Name() == "evalsha" || c.cmd.Name() == "eval" }
