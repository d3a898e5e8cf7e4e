package connect

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/wire"
)

// paced is a running pacer in virtual time.
type paced struct {
	*pacer
	t     *testing.T
	begin time.Time

	mu        sync.Mutex
	checks    []time.Duration // when each began
	lastLogin time.Time
}

// startPacer starts one whose checks take so long.
func startPacer(t *testing.T, checkTime time.Duration) *paced {
	p := &paced{pacer: newPacer(lookupTimeout), t: t, begin: time.Now()}
	check := func() {
		p.mu.Lock()
		p.checks = append(p.checks, time.Since(p.begin))
		p.mu.Unlock()
		backoff.Sleep(t.Context(), checkTime)
	}
	lastLogin := func() time.Time {
		p.mu.Lock()
		defer p.mu.Unlock()
		return p.lastLogin
	}
	var running sync.WaitGroup
	running.Go(func() { p.run(t.Context(), func(func()) { check() }, lastLogin) })
	t.Cleanup(running.Wait)
	return p
}

// send returns for how long a call of the script is held up.
func (p *paced) send(script *wire.Script) time.Duration {
	begin := time.Now()
	p.admit(p.t.Context(), redis.NewCmd(p.t.Context(), "EVALSHA", script.Digest))
	return time.Since(begin)
}

func (p *paced) wantChecks(seconds ...time.Duration) {
	p.t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := range seconds {
		seconds[i] *= time.Second
	}
	if !slices.Equal(p.checks, seconds) {
		p.t.Errorf("the checks began at %v, want %v", p.checks, seconds)
	}
}

func TestIdleProcessLogsInOnceAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := startPacer(t, time.Millisecond)
		for range 10 {
			time.Sleep(15 * time.Second)
			if waited := p.send(wire.Delayed[wire.Read]) + p.send(wire.Probe); waited > 0 {
				t.Errorf("a read has waited for %v", waited)
			}
		}
		p.mu.Lock()
		p.lastLogin = time.Now() // at 150s, by the client itself
		p.mu.Unlock()
		time.Sleep(70 * time.Second)
		p.wantChecks(60, 120, 210)
	})
}

func TestIdleProcessChecksBeforeItTakesALease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := startPacer(t, time.Millisecond)
		time.Sleep(30 * time.Second)
		if waited := p.send(wire.Delayed[wire.Acquire]); waited != time.Millisecond {
			t.Errorf("it has waited for %v, and the check takes 1ms", waited)
		}
		time.Sleep(30 * time.Second)
		p.wantChecks(30)
	})
}

func TestHolderChecksInTheBackground(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := startPacer(t, time.Second)
		for range 8 {
			if waited := p.send(wire.Renew); waited > 0 {
				t.Errorf("a renewal has waited for %v", waited)
			}
			time.Sleep(1900 * time.Millisecond)
		}
		time.Sleep(50 * time.Second)
		p.wantChecks(5, 10, 15)
	})
}

func TestCheckThatHangsHoldsUpCommandsOnlyOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := startPacer(t, 10*time.Second)
		time.Sleep(30 * time.Second)
		if waited := p.send(wire.Acquire); waited != lookupTimeout {
			t.Errorf("it has waited for %v, want %v", waited, lookupTimeout)
		}
		for range 30 {
			time.Sleep(time.Second)
			if waited := p.send(wire.Renew); waited > 0 {
				t.Errorf("a renewal has waited for %v", waited)
			}
		}
	})
}

func TestClientWorksAfterItsPacerHasEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &paced{pacer: newPacer(lookupTimeout), t: t}
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		p.run(ctx, func(func()) { t.Error("it has checked") }, time.Now)
		if waited := p.send(wire.Acquire); waited > 0 {
			t.Errorf("it has waited for %v", waited)
		}
	})
}
