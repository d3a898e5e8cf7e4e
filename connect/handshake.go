package connect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"
)

// handshake is a client hook. It retries and explains failed logins, explains wrong Sentinel settings, and corrects the TLS ports that a
// Cluster client discovers.
type handshake struct {
	tls      bool
	password *secret
	advisor  *sentinelAdvisor
}

func (d *dialer) handshake() handshake {
	return handshake{tls: d.tls, password: d.secrets.password, advisor: d.advisor}
}

func (h handshake) DialHook(next redis.DialHook) redis.DialHook {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := next(ctx, network, addr)
		return conn, h.advisor.explainDial(err)
	}
}

func (h handshake) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		err := next(ctx, cmds)
		if err == nil || len(cmds) == 0 {
			return err
		}
		firstFailed := cmds[0]
		for _, cmd := range slices.Backward(cmds) {
			if cmd.Err() != nil {
				firstFailed = cmd
				cmd.SetErr(h.advisor.explainCommand(cmd, cmd.Err()))
			}
		}
		return h.advisor.explainCommand(firstFailed, err)
	}
}

func (h handshake) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		if shards, ok := cmd.(*redis.ClusterShardsCmd); ok && h.tls {
			defer useTLSPorts(shards)
		}
		if name := cmd.Name(); name != "hello" && name != "auth" {
			return h.advisor.explainCommand(cmd, next(ctx, cmd))
		}
		err := h.logIn(ctx, next, cmd)
		if hello, ok := cmd.(*redis.MapStringInterfaceCmd); ok && err == nil {
			h.advisor.recordHello(hello.Val())
		}
		if err != nil && cmd.Name() == "auth" { // go-redis tries AUTH last.
			giveUp(ctx, next)
		}
		return h.explain(err)
	}
}

// logIn sends a HELLO or an AUTH with each spelling of its password, until the server accepts one.
func (h handshake) logIn(ctx context.Context, send redis.ProcessHook, cmd redis.Cmder) error {
	last := &cmd.Args()[len(cmd.Args())-1]
	password, ok := (*last).(string) // Without a password, HELLO ends with a number.
	if !ok {
		return sendOnce(ctx, send, cmd)
	}
	return h.password.trySpellings(password, func(p string) error {
		*last = p
		err := sendOnce(ctx, send, cmd)
		if isUnknownCommand(err) {
			return unknownCommand(cmd.Name())
		}
		return err
	})
}

// giveUp closes the socket of a login that has failed.
func giveUp(ctx context.Context, send redis.ProcessHook) {
	_ = sendOnce(ctx, send, redis.NewCmd(ctx, giveUpCommand))
}

// sendOnce sends a step of a login. go-redis must not retry it, because it would pause, and then use the same failed connection.
func sendOnce(ctx context.Context, send redis.ProcessHook, cmd redis.Cmder) error {
	err := send(ctx, noRetry{cmd})
	if deadline, ok := ctx.Deadline(); ok && os.IsTimeout(err) && !time.Now().Before(deadline) {
		return context.DeadlineExceeded // Callers look for this error, and the socket may time out just before ctx does.
	}
	return err
}

type noRetry struct{ redis.Cmder }

func (noRetry) NoRetry() bool { return true }

// useTLSPorts corrects the reply from which go-redis v9.24 learns the nodes of a Cluster. go-redis does not know that our Dialer uses TLS,
// so it would take each node's plain port. For a node without a plain port, it would take the port of the node that replied.
func useTLSPorts(reply *redis.ClusterShardsCmd) {
	for _, shard := range reply.Val() {
		for i, node := range shard.Nodes {
			shard.Nodes[i].Port = cmp.Or(node.TLSPort, node.Port)
		}
	}
}

// explain adds the likely causes to err if the server has closed a new connection.
func (h handshake) explain(err error) error {
	if !isClosedByServer(err) {
		return err
	}
	if !errors.Is(err, errClosedAtHandshake) {
		want := "TLS (write rediss://)"
		if h.tls {
			want = "a client certificate"
		}
		why := fmt.Errorf("the server closed the connection at HELLO: it may be full (maxclients), want %s, "+
			"or be a proxy that does not know HELLO or has no Redis behind it", want)
		err = &net.OpError{Op: "dial", Err: why} // The Op "dial" tells callers that their command was not sent.
	}
	return fmt.Errorf("%w", err) // go-redis unwraps the error once.
}
