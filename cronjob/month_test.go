//go:build long && !gate

package cronjob

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
)

const halfADay = 12 * time.Hour

// twiceADayFrom is a schedule.
type twiceADayFrom time.Time

func (s twiceADayFrom) Next(t time.Time) time.Time {
	first := time.Time(s)
	if t.Before(first) {
		return first
	}
	return first.Add(t.Sub(first).Truncate(halfADay) + halfADay)
}

// Three replicas, whose clocks are up to 20 s apart, meet a fault around each tick, and a change of the job before and after it.
func TestEveryTickOfThirtyDaysIsCompletedOnce(t *testing.T) {
	// The timers of a bubble share one context of the race detector, which can crash when two threads run them at once.
	before := runtime.GOMAXPROCS(1)
	t.Cleanup(func() { runtime.GOMAXPROCS(before) })
	inBothModes(t, func(t *testing.T, w *world) {
		m := newMonth(w)
		for range 30 * 2 {
			tick := m.job.Schedule.Next(time.Now()).Sub(w.midnight)
			w.sleepUntil(tick - time.Hour)
			isSuspended := m.changeBefore()
			w.sleepUntil(tick - 25*time.Second + m.upTo(45*time.Second))
			m.fault()
			w.sleepUntil(tick + time.Second)
			isTriggered := m.changeAfter(tick)
			w.sleepUntil(tick + 2*time.Hour)
			m.check(tick, isSuspended, isTriggered)
			m.job.Suspend = false
			m.set()
			w.must(m.operator.scheduler.Resume)
		}
		for _, want := range []string{"repeat", "panic", "suspend", "suspend by field", "recreate", "forget", "edit", "trigger"} {
			if m.drawn[want] == 0 {
				t.Errorf("no %s was drawn", want)
			}
		}
		t.Log(m.drawn)
	})
}

type month struct {
	*world
	random   *rand.Rand
	job      Job
	replicas [3]*replica
	operator *replica // without jobs and faults
	drawn    map[string]int

	panics    atomic.Bool
	running   atomic.Int32
	completed map[time.Duration]int // by tick; world.mu guards it
}

func newMonth(w *world) *month {
	m := &month{
		world: w, random: rand.New(rand.NewPCG(1, uint64(len(w.servers)))), operator: w.start(0),
		drawn: make(map[string]int), completed: make(map[time.Duration]int),
	}
	m.job = w.job(twiceADayFrom(w.midnight), 25*time.Second)
	m.job.StartingDeadline, m.job.Since = 10*time.Minute, w.midnight
	work := m.job.Run
	m.job.Run = func(ctx context.Context, tick time.Time, fence uint64) error {
		defer m.running.Add(-1)
		if m.running.Add(1) > 1 {
			w.t.Errorf("runs overlap at %v", tick)
		}
		if err := work(ctx, tick, fence); err != nil {
			return err
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		if m.completed[tick.Sub(w.midnight)]++; m.panics.Load() {
			panic("a bug")
		}
		return nil
	}
	for i := range m.replicas {
		m.replace(i)
	}
	return m
}

func (m *month) upTo(d time.Duration) time.Duration {
	return time.Duration(m.random.Int64N(int64(d)))
}

func (m *month) draw(choices ...string) string {
	choice := choices[m.random.IntN(len(choices))]
	m.drawn[choice]++
	return choice
}

func (m *month) replace(i int) { m.replicas[i] = m.start(m.upTo(20*time.Second), m.job) }

func (m *month) set() { setOn(m.t, m.job, m.replicas[:]...) }

func (m *month) changeBefore() (isSuspended bool) {
	choice := m.draw("nothing", "nothing", "panic", "suspend", "suspend by field", "recreate", "forget")
	m.panics.Store(choice == "panic")
	switch choice {
	case "suspend":
		m.must(m.operator.scheduler.Suspend)
	case "suspend by field":
		m.job.Suspend = true
	case "forget":
		for _, r := range m.replicas {
			m.must(r.scheduler.Forget)
		}
		fallthrough
	case "recreate":
		m.job.Since = time.Now()
	}
	m.set()
	return strings.HasPrefix(choice, "suspend")
}

func (m *month) fault() {
	switch m.draw("deploy", "crash", "cut", "silence", "lost replies") {
	case "deploy":
		for i, old := range m.replicas {
			m.replace(i)
			old.stop()
		}
	case "crash":
		i := m.random.IntN(len(m.replicas))
		m.replicas[i].crash()
		m.replace(i)
	case "cut":
		m.outage((*bubble.Link).Cut, m.upTo(9*time.Minute))
	case "silence":
		m.outage((*bubble.Link).Silence, m.upTo(time.Minute))
	case "lost replies":
		m.outage(func(l *bubble.Link) { l.Drop(bubble.ToClient) }, m.upTo(time.Minute))
	}
}

func (m *month) outage(fault func(*bubble.Link), d time.Duration) {
	for _, r := range m.replicas {
		r.each(fault)
	}
	time.Sleep(d)
	for _, r := range m.replicas {
		r.each((*bubble.Link).Mend)
	}
}

// changeAfter comes when the tick is due, and mostly during its run.
func (m *month) changeAfter(tick time.Duration) (isTriggered bool) {
	choice := m.draw("nothing", "edit", "trigger")
	switch choice {
	case "edit":
		m.job.Schedule = twiceADayFrom(m.midnight.Add(tick + halfADay - time.Hour + m.upTo(2*time.Hour)))
	case "trigger":
		m.must(m.operator.scheduler.Trigger)
	}
	m.set()
	return choice == "trigger"
}

// check compares the runs since its last call with those that were due, and with the status.
func (m *month) check(tick time.Duration, isSuspended, isTriggered bool) {
	m.mu.Lock()
	log, starts, completed := m.log.String(), len(m.ticks), m.completed
	m.log.Reset()
	m.ticks, m.completed = nil, make(map[time.Duration]int)
	m.mu.Unlock()

	due, ends := int(oneIf(!isSuspended)+oneIf(isTriggered)), 0
	for n := range maps.Values(completed) {
		ends += n
	}
	m.drawn["repeat"] += starts - due
	status := m.operator.status(m.t)
	var err error
	switch want := map[bool]Result{false: Succeeded, true: Failed}[m.panics.Load()]; {
	case len(completed) != due || (completed[tick] == 0) != isSuspended:
		err = errors.New("other runs have completed than were due")
	case ends > due+strings.Count(log, "is not recorded") || starts > ends+strings.Count(log, "was interrupted"):
		err = errors.New("a run was repeated without a reason")
	case strings.Contains(log, "missed"):
		err = errors.New("a tick counts as missed")
	case status.Running || status.Triggered || status.Suspended != isSuspended:
		err = errors.New("the status has another state")
	case !isSuspended && !status.NextTick.Equal(m.job.Schedule.Next(time.Now())):
		err = errors.New("the status has another next tick")
	case due > 0 && (slices.Max(slices.Collect(maps.Keys(completed))) < status.LastTick.Sub(m.midnight) || status.Runs[len(status.Runs)-1].Result != want):
		err = errors.New("the status has another last run")
	}
	if err != nil {
		m.t.Fatalf("tick %v: %v\n%d runs began, and these completed: %v\n%+v\n%s", tick, err, starts, completed, status, log)
	}
}
