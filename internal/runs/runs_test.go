package runs

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"github.com/alicebob/miniredis/v2"
	"github.com/go-logr/logr"
	"go.uber.org/goleak"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const lastRunKey = "{/job}:last-run"

func inBubble(t *testing.T, test func(*testing.T, *miniredis.Miniredis, Settings)) {
	synctest.Test(t, func(t *testing.T) {
		server, client := bubble.Redis(t)
		m, err := redlock.NewSingle(client())
		must.Succeed(t, err)
		defer m.Close()
		test(t, server, Settings{Manager: m, Identity: "a", Expiry: time.Minute})
	})
}

func TestAttemptsAreCountedForEachTick(t *testing.T) {
	tick := time.Now()
	first := LastRun{}.Begin(tick, "a", 1, tick)
	again := first.Begin(tick, "b", 2, tick)
	next := again.Begin(tick.Add(time.Hour), "a", 3, tick)
	if first.Attempt != 1 || again.Attempt != 2 || next.Attempt != 1 || !next.Through.Equal(next.Tick) {
		t.Errorf("the records are %+v, %+v and %+v", first, again, next)
	}
}

func TestSummarySaysHowTheLastRunHasEnded(t *testing.T) {
	tick := time.Date(2026, 1, 2, 3, 0, 0, 0, time.UTC)
	running := LastRun{}.Begin(tick, "a", 7, tick)
	missed := running.Finish(nil, tick)
	missed.LastMissed = tick.Add(time.Hour)
	next := func(r LastRun, after time.Duration) LastRun {
		r.Next = tick.Add(after)
		return r
	}
	for _, c := range []struct {
		lastRun LastRun
		held    uint64
		want    string
		bad     bool
	}{
		{LastRun{Through: tick}, 0, "waits for its first tick", false},
		{LastRun{Through: tick, ScheduledAt: tick}, 0, "its schedule has no tick to come", false},
		{running, 7, "running", false},
		{running, 8, "interrupted: its process died, stopped or lost the lease", true},
		{running.Finish(nil, tick), 0, "succeeded", false},
		{running.Finish(ErrUnknown, tick), 0, "ended", false},
		{running.Finish(errors.New("no disk"), tick), 0, "failed: no disk", true},
		{missed, 0, "missed the tick of 2026-01-02 04:00:00 +00:00", true},
		{next(running.Finish(nil, tick), 2*time.Hour-time.Second), 0, "succeeded", false},
		{next(running.Finish(nil, tick), time.Hour), 0, "overdue: no replica has begun the tick of 2026-01-02 04:00:00 +00:00", true},
		{next(running, time.Hour), 7, "overdue: the tick of 2026-01-02 04:00:00 +00:00 waits for this run", true},
		{LastRun{Run: Run{Outcome: Succeeded}, Next: tick, Offset: 2 * time.Hour}, 0, "succeeded", false},
		{LastRun{Run: Run{Outcome: Failed, Error: "no disk", RetryAt: tick}}, 0, "failed, with a retry at 2026-01-02 03:00:00 +00:00: no disk", true},
		{LastRun{Run: Run{Outcome: Succeeded}, Next: tick, Suspend: true}, 0, "succeeded", false},
		{next(LastRun{}, time.Hour), 9, "overdue: the tick of 2026-01-02 04:00:00 +00:00 waits for a holder of the lease that runs no job", true},
	} {
		if s := NewSummary(c.lastRun, Control{}, c.held, tick.Add(2*time.Hour)); s.Result != c.want || s.Bad != c.bad {
			t.Errorf("%+v is %q, bad %v; want %q, %v", c.lastRun, s.Result, s.Bad, c.want, c.bad)
		}
	}
}

func TestLongErrorIsCutBetweenTwoCharacters(t *testing.T) {
	text := LastRun{}.Finish(errors.New(strings.Repeat("€", maxError)), time.Now()).Error
	if len(text) != maxError/3*3 || !utf8.ValidString(text) {
		t.Errorf("%d bytes are kept: %q", len(text), text)
	}
}

func TestLastRunAgesByTheClockOfRedis(t *testing.T) {
	inBubble(t, func(t *testing.T, _ *miniredis.Miniredis, s Settings) {
		job := s.NewJob("job", logr.Discard())
		term, err := job.Acquire(t.Context(), 41)
		must.Succeed(t, err)
		r := LastRun{}.Begin(time.Now(), "a", term.Epoch, time.Now())
		r.CountedAgo = time.Second
		must.Succeed(t, job.Write(t.Context(), term, r))
		must.Succeed(t, term.Release(t.Context()))
		if err := job.Write(t.Context(), term, LastRun{}); !errors.Is(err, redlock.ErrNotHeld) {
			t.Errorf("after the term Write returns %v", err)
		}
		time.Sleep(time.Hour)
		if got, err := job.Read(t.Context()); err != nil || got.Fence != 42 || got.CountedAgo != time.Hour+time.Second {
			t.Errorf("it reads %+v, %v", got, err)
		}
	})
}

func TestLastRunOfFormat1IsAnIdentity(t *testing.T) {
	inBubble(t, func(t *testing.T, server *miniredis.Miniredis, s Settings) {
		must.Succeed(t, server.Set(lastRunKey, "web-1"))
		server.SetTTL(lastRunKey, Keep-time.Hour)
		r, err := Read(t.Context(), s.Manager, lastRunKey)
		if err != nil || r.Identity != "web-1" || r.Outcome != Ended || r.CountedAgo != time.Hour || time.Since(r.Start) != time.Hour {
			t.Errorf("it reads %+v, %v", r, err)
		}
	})
}

func TestGateLetsOneProcessRunEachTick(t *testing.T) {
	inBubble(t, func(t *testing.T, _ *miniredis.Miniredis, s Settings) {
		var gates [2]*Gate
		for i := range gates {
			var err error
			gates[i], err = NewGate(s, 0)
			must.Succeed(t, err)
		}
		for tick := range 4 {
			time.Sleep(time.Minute)
			first, late := gates[tick%2], gates[1-tick%2]
			turn, err := first.Enter(t.Context(), "job")
			must.Succeed(t, err)
			must.Succeed(t, turn.Finish(t.Context(), nil))
			time.Sleep(2 * time.Second) // the lease is free again
			if _, err := late.Enter(t.Context(), "job"); !candidate.IsContended(err) {
				t.Fatalf("tick %d: the late process gets %v", tick, err)
			}
			if r, _ := Read(t.Context(), s.Manager, lastRunKey); r.Fence != turn.Epoch || r.Outcome != Succeeded {
				t.Errorf("tick %d: the last run is %+v", tick, r)
			}
		}
	})
}

func TestGateKeepsItsLeaseWhileARecordIsLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		link := bubble.NewLink(server)
		m, err := redlock.NewSingle(link.Client(t))
		must.Succeed(t, err)
		defer m.Close()
		gate, err := NewGate(Settings{Manager: m}, 0)
		must.Succeed(t, err)
		enter := func() uint64 {
			turn, err := gate.Enter(t.Context(), "job")
			must.Succeed(t, err)
			must.Succeed(t, turn.Finish(t.Context(), nil))
			return turn.Epoch
		}
		first := enter()
		time.Sleep(time.Minute)
		link.Delay(bubble.ToClient, 10*time.Millisecond)
		time.AfterFunc(5*time.Millisecond, func() { link.Hold(bubble.ToServer) })
		time.AfterFunc(700*time.Millisecond, func() { link.Release(bubble.ToServer) })
		if second := enter(); second != first+1 {
			t.Errorf("the run after %d has the token %d", first, second)
		}
	})
}
