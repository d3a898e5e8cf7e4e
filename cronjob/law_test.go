//go:build long || !race

package cronjob

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"

	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
)

var lawSeeds = flag.Int("law.seeds", 4, "how many days TestEachTickIsAccountedForOnce draws")

// The law: each tick of the schedule in force is run, suspended or reported as missed, exactly once; and a job that stands still says
// why. Two replicas, whose clocks differ, meet one change in each slot, and must do what the reference does.
func TestEachTickIsAccountedForOnce(t *testing.T) {
	t.Parallel()
	for seed := range *lawSeeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := newDay(t, uint64(seed))
				for range 60 {
					d.live(d.draw())
				}
			})
		})
	}
}

type day struct {
	*world
	random   *rand.Rand
	ref      reference
	replicas []*replica // none while all are stopped
	operator *replica   // without jobs and faults
	story    []string

	runsAreLong atomic.Bool
	runEnds     chan struct{}
	began       []time.Time // the ticks of the runs, without takeovers; world.mu guards it

	interrupted time.Time // the tick that may be taken over; likewise

	hasResumedUnheard bool // a replica that returns knows only the latest suspension
}

func newDay(t *testing.T, seed uint64) *day {
	d := &day{world: &world{t: t, midnight: time.Now()}, random: rand.New(rand.NewPCG(seed, 0)), runEnds: make(chan struct{})}
	server, _ := bubble.Redis(t)
	d.servers = append(d.servers, server)
	time.Sleep(4 * time.Minute)
	d.ref.schedule, d.operator = d.drawSchedule(), d.start(0)
	d.startReplicas()
	return d
}

func (d *day) drawSchedule() grid {
	every := 1 + d.random.IntN(4)
	return grid{every, d.random.IntN(every)}
}

func (d *day) jobWith(schedule grid) Job {
	return Job{Name: "job", Schedule: schedule, Suspend: d.ref.isSuspendedByField, StartingDeadline: referenceDeadline, Run: d.work}
}

func (d *day) work(ctx context.Context, tick time.Time, _ uint64) error {
	d.mu.Lock()
	isTakeover := tick.Equal(d.interrupted)
	if d.interrupted = (time.Time{}); !isTakeover {
		d.began = append(d.began, tick)
	}
	d.mu.Unlock()
	if isTakeover || !d.runsAreLong.Load() {
		return nil
	}
	select {
	case <-d.runEnds:
	case <-ctx.Done():
	}
	if ctx.Err() != nil && context.Cause(ctx) != ErrStopped {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.interrupted = tick
	}
	return ctx.Err()
}

func (d *day) startReplicas() {
	d.replicas = nil
	for range 2 {
		d.replicas = append(d.replicas, d.start(time.Duration(d.random.IntN(10_000)-5000)*time.Millisecond, d.jobWith(d.ref.schedule)))
	}
}

// stopAll stops replicas together, so that none takes over from another.
func stopAll(replicas []*replica) {
	var stopping sync.WaitGroup
	for _, r := range replicas {
		stopping.Go(r.stop)
	}
	stopping.Wait()
}

func (d *day) draw() string {
	changes := []string{"nothing", "suspend", "resume", "trigger"}
	if d.replicas != nil {
		changes = append(changes, "edit", "edit", "set again", "toggle Suspend")
	}
	switch {
	case d.ref.isAway:
		changes = append(changes, "return", "return")
	case d.ref.isRunning:
		changes = append(changes, "end the run", "end the run", "stop the run", "wrong clock")
	case !d.ref.isSuspended():
		changes = append(changes, "wrong clock")
	}
	if !d.ref.isAway {
		changes = append(changes, "roll back", "deploy", "stop all", "crash", "outage")
	}
	return changes[d.random.IntN(len(changes))]
}

// live passes one slot: its tick, then a change, and at last the checks.
func (d *day) live(change string) {
	begins := time.Now().Truncate(slot).Add(slot)
	time.Sleep(time.Until(begins) + 45*time.Second)
	d.ref.beginSlot(begins)
	d.ref.runsAreLong = d.random.IntN(3) == 0
	d.runsAreLong.Store(d.ref.runsAreLong)
	d.story = append(d.story, fmt.Sprintf("%s %s (long runs: %v)", time.Now().Format(time.TimeOnly), change, d.ref.runsAreLong))
	now := time.Now()
	d.apply(change)
	d.ref.settle(now)
	time.Sleep(time.Until(time.Now().Truncate(slot).Add(slot - 30*time.Second)))
	d.check()
}

func (d *day) apply(change string) {
	ref := &d.ref
	switch change {
	case "suspend":
		if !d.hasResumedUnheard {
			ref.isSuspendedByAsker = true
			d.must(d.operator.scheduler.Suspend)
		}
	case "resume":
		d.hasResumedUnheard = d.hasResumedUnheard || ref.isAway && ref.isSuspendedByAsker
		ref.isSuspendedByAsker = false
		d.must(d.operator.scheduler.Resume)
	case "trigger":
		ref.trigger = time.Now()
		d.must(d.operator.scheduler.Trigger)
	case "stop the run":
		ref.isRunning, ref.trigger = false, time.Time{}
		d.must(d.operator.scheduler.Stop)
	case "end the run":
		if ref.isRunning {
			ref.isRunning = false
			d.runEnds <- struct{}{}
		}
	case "edit":
		ref.schedule = d.drawSchedule()
		setOn(d.t, d.jobWith(ref.schedule), d.replicas...)
	case "toggle Suspend":
		ref.isSuspendedByField = !ref.isSuspendedByField
		setOn(d.t, d.jobWith(ref.schedule), d.replicas...)
	case "set again":
		setOn(d.t, d.jobWith(ref.schedule), d.replicas...)
	case "wrong clock":
		d.setClocksAheadAndBack()
	default:
		d.applyToReplicas(change)
	}
}

func (d *day) applyToReplicas(change string) {
	ref, former := &d.ref, d.replicas
	switch change {
	case "roll back":
		canary := d.start(0, d.jobWith(d.drawSchedule()))
		time.Sleep(time.Duration(d.random.IntN(50)) * time.Second)
		canary.crash()
	case "deploy":
		if ref.waiting.IsZero() { // a replica with a new schedule knows only one tick of the former
			ref.schedule = d.drawSchedule()
		}
		stopAll(former)
		d.startReplicas()
		ref.isRunning = false
	case "crash":
		for _, r := range former {
			r.each((*bubble.Link).Cut)
		}
		stopAll(former)
		d.startReplicas()
		ref.isRunning = false
	case "stop all":
		stopAll(former)
		d.replicas, ref.isAway, ref.isRunning = nil, true, false
	case "outage":
		for _, r := range former {
			r.each((*bubble.Link).Cut)
		}
		ref.isAway, ref.isRunning = true, false
	case "return":
		if former == nil {
			d.startReplicas()
		}
		for _, r := range former {
			r.each((*bubble.Link).Mend)
		}
		ref.isAway, d.hasResumedUnheard = false, false
	}
}

// setClocksAheadAndBack does no harm during a run. Otherwise it stops the job, which must say so, until it is forgotten.
func (d *day) setClocksAheadAndBack() {
	d.runsAreLong.Store(false)
	defer d.runsAreLong.Store(d.ref.runsAreLong)
	missed := d.countMissed()
	for _, by := range []time.Duration{24 * time.Hour, -24 * time.Hour} {
		for _, r := range d.replicas {
			r.ahead.Add(int64(by))
		}
		time.Sleep(time.Minute + time.Second)
	}
	if d.ref.isRunning {
		return
	}
	d.wantReason("redlock forget")
	d.ref.missed += d.countMissed() - missed
	d.mu.Lock()
	d.began = slices.DeleteFunc(d.began, func(tick time.Time) bool { return tick.After(time.Now()) })
	d.mu.Unlock()
	settings := runs.Settings{Manager: d.operator.scheduler.cfg.Manager, Identity: "operator", Expiry: time.Minute}
	if err := settings.NewJob("job", logr.Discard()).Forget(d.t.Context()); err != nil {
		d.fail("Forget: %v", err)
	}
}

func (d *day) check() {
	d.mu.Lock()
	began := slices.Clone(d.began)
	d.mu.Unlock()
	isNear := func(a, b time.Time) bool { return a.Sub(b).Abs() < 10*time.Second } // the tick of a trigger depends on the clocks
	if !slices.EqualFunc(began, d.ref.ran, isNear) {
		d.fail("these ticks ran: %v\nwant %v", began, d.ref.ran)
	}
	if !d.ref.waiting.IsZero() {
		d.wantReason("")
	}
	if d.ref.isAway {
		return
	}
	for _, r := range append([]*replica{d.operator}, d.replicas...) {
		s := r.status(d.t)
		if s.Running != d.ref.isRunning || s.Suspended != d.ref.isSuspended() || s.Triggered == d.ref.trigger.IsZero() {
			d.fail("the status is %+v, and the reference %+v", s, d.ref)
		}
		if !s.Running && !s.Suspended && !s.NextTick.Equal(d.ref.schedule.Next(time.Now())) {
			d.fail("the next tick is %v", s.NextTick)
		}
	}
	if !d.ref.isRunning {
		d.checkMissed()
	}
}

// wantReason checks that the status and the metrics say why the job stands still.
func (d *day) wantReason(text string) {
	if problem := d.operator.status(d.t).Problem; problem == "" && !d.ref.isAway || !strings.Contains(problem, text) {
		d.fail("the job stands still, and its problem is %q", problem)
	}
	for _, r := range d.replicas {
		if r.metric("problem") != 1 {
			d.fail("the job stands still, and no metric says why")
		}
	}
}

var missedInLog = regexp.MustCompile(`"Ticks were missed".*"ticks"=(\d+)`)

func (d *day) countMissed() (ticks int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, match := range missedInLog.FindAllStringSubmatch(d.log.String(), -1) {
		n, _ := strconv.Atoi(match[1])
		ticks += n
	}
	return ticks
}

func (d *day) checkMissed() {
	missed := d.countMissed()
	if missed < d.ref.missed || missed > d.ref.missed+d.ref.mayBeMissed {
		d.fail("%d ticks are reported as missed, want %d", missed, d.ref.missed)
	}
	d.ref.missed, d.ref.mayBeMissed = missed, 0
}

func (d *day) fail(format string, args ...any) {
	d.t.Helper()
	d.mu.Lock()
	log := d.log.String()
	d.mu.Unlock()
	d.t.Fatalf("%s\n%s\n%s", fmt.Sprintf(format, args...), strings.Join(d.story, "\n"), log)
}
