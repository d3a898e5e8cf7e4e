package redlockelect

import (
	"context"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

// atOnce covers a few requests to the API server.
const atOnce = 100 * time.Millisecond

func TestRequestedStepDownWaitsForACallbackThatRuns(t *testing.T) {
	for _, stopTime := range []time.Duration{2 * time.Second, 12 * time.Second} {
		inWorld(t, usual, func(w *world) {
			heardStop := make(chan time.Time, 1)
			first := w.startLeader(func(p *process) {
				work := p.config.Callbacks.OnStartedLeading
				p.config.Callbacks.OnStartedLeading = func(ctx context.Context) {
					work(ctx)
					time.Sleep(stopTime)
				}
				p.config.Callbacks.OnStoppedLeading = func() { heardStop <- time.Now() }
			})
			w.start('b')
			must.Succeed(w.t, first.by.manager.RequestRelease(w.t.Context(), candidate.KeysOf("ns", "name").Lease))
			<-first.ctx.Done()
			told := time.Now()
			if took := w.takeover(first); took < stopTime || took > stopTime+atOnce {
				w.t.Errorf("the work stops after %v, and the next leader begins after %v", stopTime, took)
			}
			if took := (<-heardStop).Sub(told); (took - min(stopTime, w.margin())).Abs() > atOnce {
				w.t.Errorf("the work stops after %v, and OnStoppedLeading is called after %v", stopTime, took)
			}
		})
	}
}

func TestLeaderWithADistantRedisShortensItsTermBeforeItExits(t *testing.T) {
	inWorld(t, usual, func(w *world) {
		first := w.startLeader()
		next := w.start('b')
		first.by.toRedis.Delay(bubble.Both, 100*time.Millisecond)
		time.Sleep(w.lease)
		must.Succeed(w.t, next.manager.RequestRelease(w.t.Context(), candidate.KeysOf("ns", "name").Lease))
		<-first.ctx.Done()
		if took := w.takeover(first); took > w.margin()+2*time.Second {
			w.t.Errorf("the next leader begins after %v", took)
		}
	})
}
