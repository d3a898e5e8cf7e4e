// Package endings is one table of the ways in which a term ends under client-go's elector or in a manager. It crosses entrances, stores,
// ReleaseOnCancel, kinds of work, events and durations, in virtual time. The control is the same program with a plain Lease.
// There are three replicas, and a leader that exits starts again.
//
// Each package runs the table for its own entrances, because only its tests can give them a Redis in memory.
package endings

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

var seed = flag.Uint64("phases", 1, "seed for the phases in the table of endings")

// Store says where a program elects.
type Store string

const (
	RedisAlone Store = "Redis"
	OrLease    Store = "OrLease"
	AndLease   Store = "AndLease"
	plainLease Store = "Lease"
)

// Entrance is a way to use the library.
type Entrance struct {
	Stores []Store

	// Main is the main function of a program. The process exits when it returns.
	Main func(*Process)

	IsManager      bool
	HasHealthCheck bool
	SeesCallbacks  bool // The library learns when the callbacks return.
}

// work says when the work of a leader ends.
type work string

const (
	withContext work = "with its context"
	later       work = "2s later"
	unseen      work = "2s later, outside OnStartedLeading"
	inOnStopped work = "in OnStoppedLeading" // In a manager it ends after Start has returned.
	withProcess work = "with the process"
	blocking    work = "with the process, inside OnStartedLeading"

	stopTime = 2 * time.Second
)

// event is what happens to the leader.
type event string

const (
	sigterm           event = "SIGTERM"
	stepDown          event = "step-down"
	handover          event = "step-down --to"
	handoverInPod     event = "step-down --to, with a proof of death"
	handoverAndKill   event = "step-down --to, and SIGKILL"
	unhealthy         event = "unhealthy"
	unhealthyAndHangs event = "unhealthy, and the API server hangs"
	apiHangs          event = "API server hangs"
	apiRefuses        event = "API server refuses"
	redisHangs        event = "Redis hangs"
	redisForgets      event = "Redis forgets"
	bothHang          event = "both hang"
)

// needs reports whether this kind of work shows anything that the other cells do not.
func (e event) needs(w work) bool {
	switch e {
	case handoverAndKill:
		return w == withProcess
	case handoverInPod:
		return w == withProcess || w == blocking
	case handover:
		return w != later && w != inOnStopped
	default:
		return true
	}
}

// Durations are those of client-go's elector.
type Durations struct{ Lease, Renew, Retry time.Duration }

func (d Durations) margin() time.Duration { return d.Lease - d.Renew }

// Cell is one case of the table.
type Cell struct {
	Durations
	Store           Store
	ReleaseOnCancel bool

	entrance Entrance
	work     work
	event    event

	// phases places the start of each follower, and the event, within two RetryPeriods.
	phases [3]time.Duration
}

// Run checks all cells of an entrance.
func Run(t *testing.T, e Entrance) {
	for _, c := range programsAndEvents(e) {
		t.Run(fmt.Sprintf("%s/%s/ReleaseOnCancel %t/%v", c.event, c.work, c.ReleaseOnCancel, c.Lease), func(t *testing.T) {
			t.Parallel()
			stores := e.Stores
			if c.event == sigterm || c.event == apiHangs || c.event == apiRefuses {
				stores = append([]Store{plainLease}, stores...)
			}
			for _, c.Store = range stores {
				got := c.play(t)
				t.Logf("%s: %v", c.Store, got)
				if err := c.judge(got); err != nil {
					t.Errorf("%s: %v", c.Store, err)
				}
			}
		})
	}
}

// programsAndEvents returns the cells without their stores.
func programsAndEvents(e Entrance) []Cell {
	durations := []Durations{{15 * time.Second, 10 * time.Second, 2 * time.Second}, {time.Minute, 40 * time.Second, 15 * time.Second}}
	works := []work{withContext, later, inOnStopped, withProcess}
	if e.SeesCallbacks {
		works = append(works, unseen, blocking)
	}
	events := []event{sigterm, stepDown, handover, handoverInPod, handoverAndKill, apiHangs, apiRefuses, redisHangs, redisForgets, bothHang}
	if e.HasHealthCheck {
		events = append(events, unhealthy, unhealthyAndHangs)
	}
	var cells []Cell
	for _, d := range durations {
		for _, w := range works {
			for _, ev := range events {
				if !ev.needs(w) {
					continue
				}
				for _, releases := range []bool{false, true} {
					cells = append(cells, Cell{Durations: d, ReleaseOnCancel: releases, entrance: e, work: w, event: ev})
				}
			}
		}
	}
	random := rand.New(rand.NewPCG(*seed, 0))
	for i, c := range cells {
		for j := range c.phases {
			cells[i].phases[j] = time.Duration(random.Int64N(int64(2 * c.Retry)))
		}
	}
	return cells
}
