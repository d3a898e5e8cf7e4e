package transport

import (
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// The error is the same as that of a closed idle connection.
func TestWrittenCommandIsNotRepeatedAfterTLSEnds(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t, redistest.WithTLS(redistest.NewCertificates(t)))
	client := redis.NewClient(&redis.Options{Addr: s.Addr(), TLSConfig: s.TLS(), ReadTimeout: time.Minute})
	defer func() { _ = client.Close() }()
	n := New(client, Options{
		Timeout: time.Minute, Closing: t.Context(), OnNoAnswer: func() {}, OnRecovery: func() {},
		Spawn: func(func()) bool { t.Error("the command is sent again"); return false },
	})
	defer n.Close()
	for _, pipelined := range []bool{false, true} {
		reply := make(chan error, 1)
		c := &Command{Ctx: context.Background(), Handler: HandlerFunc(func(_ *Command, _ any, err error) { reply <- err })}
		c.cmd = redis.NewCmd(c.Ctx, "BLPOP", "nothing", 0)
		if pipelined {
			c.AskTTL()
		}
		go n.sender.execute([]*Command{c})
		for len(reply) == 0 && s.Client().InfoMap(t.Context(), "clients").Item("Clients", "blocked_clients") != "1" {
			time.Sleep(time.Millisecond)
		}
		s.Client().ClientKillByFilter(t.Context(), "TYPE", "normal")
		if err := <-reply; !errors.Is(err, io.EOF) {
			t.Errorf("pipelined %v: the reply is %v, want EOF", pipelined, err)
		}
	}
}
