//go:build long

package transport

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ndyakov/go-redlock/internal/wire"
)

func TestQueueFullOfAcquisitionsTakesARenewal(t *testing.T) {
	withBlockedNode(t, func(t *testing.T, s *blockedNode) {
		for range maxQueued {
			s.count("k", time.Time{})
		}
		ctx, renewed := context.Background(), make(chan error, 1)
		c := &Command{Ctx: ctx, args: []wire.Arg{"INCR", "renewal"}, Urgent: true}
		c.Handler = HandlerFunc(func(_ *Command, _ any, err error) { renewed <- err })
		s.Submit(c)
		s.drain(t)
		if err := <-renewed; err != nil {
			t.Error(err)
		}
		for range maxQueued {
			<-s.replies
		}
	})
}

func TestQueueOfASilentNodeIsBounded(t *testing.T) {
	withBlockedNode(t, func(t *testing.T, s *blockedNode) {
		soon := time.Now().Add(time.Second)
		for range maxQueued {
			s.count("k", soon)
		}
		synctest.Wait()
		if n := len(s.replies); n > 0 {
			t.Fatalf("%d replies before the queue is full", n)
		}
		for range 10 {
			s.count("k", soon)
		}
		s.wantUnsent(t, 10, errQueueFull)
		time.Sleep(time.Minute)
		s.drain(t)
		s.wantUnsent(t, maxQueued, errQueuedTooLong)
		if s.server.Exists("k") {
			t.Error("what was too late was sent")
		}
	})
}
