//go:build chaos && soak && linux

package chaos

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/leftover"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/terms"
)

var minutes = flag.Int("minutes", 5, "how long TestSoak runs")

// faultTime is longer than an election's lease, and leaves the rest of the minute for the recovery.
const faultTime = time.Minute - leftover.RecoveryTime

// TestSoak gives three processes a fault of Redis every minute, and never restarts them.
func TestSoak(t *testing.T) {
	s := newSoak(t)
	time.Sleep(5 * time.Second)
	for minute := range *minutes {
		s.runMinute(minute)
	}
	for _, cand := range s.candidates {
		s.finish(cand)
	}
	s.checkTerms()
	for _, resource := range slices.Sorted(maps.Keys(s.samples)) {
		t.Logf("%s, after each fault: %v", resource, s.samples[resource])
		if grows(s.samples[resource]) {
			t.Errorf("%s: the number grows", resource)
		}
	}
}

type soak struct {
	*cluster
	server  *redistest.Server
	samples map[string][]int // Each resource has one sample for each minute.
}

func newSoak(t *testing.T) *soak {
	s := &soak{
		cluster: &cluster{t: t, history: newHistory()},
		server:  redistest.Start(t, redistest.WithAOF(), redistest.WithArgs("--user", "ann", "on", ">secret", "~*", "&*", "+@all")),
		samples: make(map[string][]int),
	}
	for i := range numCandidates {
		link := redistest.NewProxy(t, s.server.Addr())
		cand := &contender{number: i, life: 1, proxies: []*redistest.Proxy{link}}
		s.candidates = append(s.candidates, cand)
		s.launch(cand, order{Name: cand.String(), Kind: byEverything, Connects: true, Addrs: []string{"redis://ann:secret@" + link.Addr()}})
		t.Cleanup(func() { s.end(cand) })
	}
	return s
}

// faultOf returns the fault of a minute. Each kind occurs once in five minutes.
func (s *soak) faultOf(minute int) fault {
	var repair func()
	r, cand := rand.New(rand.NewPCG(*seed, uint64(minute))), s.candidates[minute%numCandidates]
	faults := []fault{
		{"Redis stalls", s.server.Stop, s.server.Continue},
		{"the password is refused", func() { repair = s.server.RefusePassword("ann", "secret") }, func() { repair() }},
		{"Redis is full", func() { repair = s.server.Fill() }, func() { repair() }},
		{"Redis is killed", s.server.Kill, s.server.Restart},
		networkFault(r, "for "+cand.lane(), func() []*redistest.Proxy { return cand.proxies }),
	}
	return faults[minute%len(faults)]
}

func (s *soak) runMinute(minute int) {
	f := s.faultOf(minute)
	s.t.Logf("minute %d: %s", minute+1, f.what)
	s.run(s.during("Redis", 0, faultTime, f))
	ended := time.Now()
	time.Sleep(leftover.RecoveryTime)
	s.checkLeftovers(s.candidates, ended, leftover.ManyLeases)

	sample := func(resource string, n int) { s.samples[resource] = append(s.samples[resource], n) }
	sample("keys in Redis", int(s.server.Client().DBSize(s.t.Context()).Val()))
	sample("connections at Redis", s.server.Stat("connected_clients"))
	for _, cand := range s.candidates {
		u := s.history.lastUsage(cand).Usage
		sample("files of "+cand.lane(), u.Files)
		sample("goroutines of "+cand.lane(), u.Goroutines)
		sample("KiB on the heap of "+cand.lane(), u.HeapKiB)
	}
}

// checkTerms looks for overlaps, repeated ticks, and leases that nobody has held after a fault.
func (s *soak) checkTerms() {
	s.history.mu.Lock()
	defer s.history.mu.Unlock()
	byLease, hasRun := make(map[string][]terms.Term), make(map[int64]bool)
	slices.SortFunc(s.history.events, func(a, b told) int { return cmp.Compare(a.Call, b.Call) })
	for _, e := range s.history.events {
		switch e.What {
		case wrong:
			s.t.Errorf("%s %s", e.by, e.Fault)
		case held:
			byLease[e.Lease] = append(byLease[e.Lease], terms.Term{Who: e.by, Epoch: e.Epoch, From: time.Unix(0, e.Call), To: time.Unix(0, e.Return)})
		}
		if e.Tick != 0 && hasRun[e.Tick] {
			s.t.Errorf("%s repeats a tick at %s", e.by, s.history.at(e.Call))
		}
		hasRun[e.Tick] = true
	}
	leases := []string{"Elector", "Lead", "LeaderElector", "job", "lock"}
	for shard := range soakShards {
		leases = append(leases, fmt.Sprint("shard ", shard))
	}
	for _, lease := range leases {
		s.t.Logf("%s: %d terms", lease, len(byLease[lease]))
		if err := terms.Check(byLease[lease]); err != nil {
			s.t.Errorf("%s: %v", lease, err)
		}
		for minute, f := range s.history.faults {
			if !isHeldAfter(byLease[lease], time.Unix(0, f.to)) {
				s.t.Errorf("%s: nobody has held the lease after the fault of minute %d", lease, minute+1)
			}
		}
	}
}

func isHeldAfter(all []terms.Term, faultEnded time.Time) bool {
	return slices.ContainsFunc(all, func(t terms.Term) bool {
		return t.To.After(faultEnded) && t.From.Before(faultEnded.Add(leftover.RecoveryTime))
	})
}

// grows reports whether every sample of the last third is clearly above every sample of the first third.
func grows(samples []int) bool {
	third := (len(samples) + 2) / 3
	return slices.Min(samples[len(samples)-third:]) > slices.Max(samples[:third])*5/4+5
}

func TestSoakTellsGrowthFromNoise(t *testing.T) {
	if !grows([]int{20, 30, 40, 50, 60}) || grows([]int{30, 8, 9, 8, 60}) {
		t.Error("a steady rise must count, and a single peak must not")
	}
}
