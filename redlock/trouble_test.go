//go:build long || !race

package redlock_test

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/redlock"
)

// This table guards the sender: a change for a rare case must cost these ordinary ones nothing.
func TestNoCallFailsOrIsSlowOnceATroubleIsOver(t *testing.T) {
	troubles := map[string]func(*traffic){
		"a stall of 1.3s":      func(tr *traffic) { tr.hold(bubble.ToServer, 1300*time.Millisecond) },
		"a stall of 2s":        func(tr *traffic) { tr.hold(bubble.ToServer, 2*time.Second) },
		"a pause of a process": func(tr *traffic) { tr.pause(2 * time.Second) },
		"a closed connection":  func(tr *traffic) { tr.link.Break() },
	}
	for name, trouble := range troubles {
		for _, roundTrip := range []time.Duration{time.Millisecond, 20 * time.Millisecond, 150 * time.Millisecond} {
			for callers, period := range map[int]time.Duration{1: 20 * time.Millisecond, 64: 700 * time.Millisecond} {
				t.Run(fmt.Sprintf("%s/%v/%d callers", name, roundTrip, callers), func(t *testing.T) {
					inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
						tr := newTraffic(t, w, roundTrip)
						defer tr.start(callers, period)()
						time.Sleep(600 * time.Millisecond)
						trouble(tr)
						time.Sleep(100 * time.Millisecond)
						tr.isJudged.Store(true)
						time.Sleep(time.Second)
					})
				})
			}
		}
	}
}

// traffic is a process with default settings that locks, extends and unlocks keys at a steady rate, as a web server does.
type traffic struct {
	t       *testing.T
	link    *bubble.Link
	manager *redlock.Manager
	limit   time.Duration // No judged call may take longer.

	keys     atomic.Int64
	isPaused atomic.Bool
	isJudged atomic.Bool // The requests that begin from now on must succeed in time.
}

func newTraffic(t *testing.T, w world, roundTrip time.Duration) *traffic {
	link := bubble.NewLink(w[0])
	link.Delay(bubble.Both, roundTrip/2)
	client := link.Client(t)
	// A call may need a new connection, and the text of its script. The rest is its wait for the next batch.
	limit := 3*roundTrip + 10*time.Millisecond
	return &traffic{t: t, link: link, manager: manager(t, []redlock.Node{client}, redlock.Config{}), limit: limit}
}

// start lets so many callers begin a request at the same moment, once in each period.
func (tr *traffic) start(callers int, period time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(tr.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(period) {
			if tr.isPaused.Load() {
				continue
			}
			for range callers {
				running.Go(tr.request)
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

func (tr *traffic) request() {
	isJudged := tr.isJudged.Load()
	l := tr.manager.NewLock(strconv.FormatInt(tr.keys.Add(1), 10))
	for _, call := range []struct {
		name string
		do   func(context.Context) error
	}{
		{"TryLock", l.TryLock},
		{"Extend", func(ctx context.Context) error { return l.Extend(ctx, time.Minute) }},
		{"Unlock", l.Unlock},
	} {
		begin := time.Now()
		err := call.do(tr.t.Context())
		if took := time.Since(begin); isJudged && (err != nil || took > tr.limit) {
			tr.t.Errorf("%s returns %v after %v, want nil within %v", call.name, err, took, tr.limit)
		}
		if err != nil {
			return
		}
	}
}

// hold delivers nothing in these directions for d.
func (tr *traffic) hold(direction bubble.Direction, d time.Duration) {
	tr.link.Hold(direction)
	time.Sleep(d)
	tr.link.Release(direction)
}

// pause imitates a frozen process, which a bubble cannot have: for d it begins no request, sends nothing and reads nothing.
func (tr *traffic) pause(d time.Duration) {
	tr.isPaused.Store(true)
	defer tr.isPaused.Store(false)
	tr.hold(bubble.Both, d)
}
