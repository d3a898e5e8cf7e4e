package resourcelock_test

import (
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2/server"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/leaderelection"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/internal/testkit/redisnodes"
	"github.com/ndyakov/go-redlock/resourcelock"
)

// These are the scenarios of client-go's leaderelection_test.go for the Redis lock. README.md maps one to the
// other. client-go's begin with records that a client has observed, these with the state of Redis.

// acquisition is what a candidate finds, and what must follow within a second.
type acquisition struct {
	found       func(t *testing.T, s servers)
	leads       bool
	holder      string // as the candidate reports it then
	transitions int
}

func (a acquisition) test(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		if a.found != nil {
			a.found(t, s)
		}
		baz := newCandidate(t, s.Manager(t), "baz").run(t)
		time.Sleep(time.Second)
		if got := baz.elector.IsLeader(); got != a.leads {
			t.Errorf("leads: %v", got)
		}
		if got := baz.elector.GetLeader(); got != a.holder {
			t.Errorf("sees %q", got)
		}
		if r := get(t, baz.lock); len(s) == 1 && r.LeaderTransitions != a.transitions {
			t.Errorf("%d transitions, want %d", r.LeaderTransitions, a.transitions)
		}
		baz.mu.Lock()
		defer baz.mu.Unlock()
		if !slices.Equal(baz.leaders, []string{a.holder}) {
			t.Errorf("received %q", baz.leaders)
		}
	})
}

// bing leads, and does not renew.
func bing(t *testing.T, s servers) { crashed(t, s, "bing") }

// released leaves Redis as it is after bing's release.
func released(t *testing.T, s servers) {
	t.Helper()
	lock := newCandidate(t, s.Manager(t), "bing").lock
	if err := lock.Create(t.Context(), recordOf(lock, leaseDuration)); err != nil {
		t.Fatal(err)
	}
	if err := lock.Update(t.Context(), rl.LeaderElectionRecord{}); err != nil {
		t.Fatal(err)
	}
}

func TestAcquireFromNoObject(t *testing.T) {
	acquisition{leads: true, holder: "baz"}.test(t)
}

func TestAcquireFromUnledObject(t *testing.T) {
	acquisition{found: released, leads: true, holder: "baz", transitions: 1}.test(t)
}

func TestDoNotAcquireFromLedObject(t *testing.T) {
	acquisition{found: bing, leads: false, holder: "bing"}.test(t)
}

// The TTL was over before anybody read the lease.
func TestAcquireFromObjectWithAnExpiredLease(t *testing.T) {
	acquisition{
		found:       func(t *testing.T, s servers) { bing(t, s); time.Sleep(leaseDuration) },
		leads:       true,
		holder:      "baz",
		transitions: 1,
	}.test(t)
}

// The TTL ends while a candidate follows.
func TestAcquireFromLedObjectWhenTheTTLEnds(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		bing(t, s)
		baz := newCandidate(t, s.Manager(t), "baz").run(t)
		time.Sleep(leaseDuration - time.Second)
		if baz.elector.GetLeader() != "bing" || len(baz.epochs()) > 0 {
			t.Fatalf("it sees %q before the TTL is over", baz.elector.GetLeader())
		}
		time.Sleep(3 * retryPeriod)
		if !baz.elector.IsLeader() || len(s) == 1 && get(t, baz.lock).LeaderTransitions != 1 {
			t.Errorf("it sees %q, %d transitions", baz.elector.GetLeader(), get(t, baz.lock).LeaderTransitions)
		}
	})
}

// The lease is released just after the candidate has observed it: client-go need not wait until its own idea of the term's end.
func TestAcquireFromObjectThatWasJustLed(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		bing := newCandidate(t, s.Manager(t), "bing").run(t)
		time.Sleep(time.Second)
		baz := newCandidate(t, s.Manager(t), "baz").run(t)
		time.Sleep(time.Second)
		bing.stop()
		time.Sleep(3 * retryPeriod)
		if !baz.elector.IsLeader() {
			t.Errorf("it sees %q", baz.elector.GetLeader())
		}
	})
}

func TestRenewAnObject(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		baz := newCandidate(t, s.Manager(t), "baz").run(t)
		time.Sleep(10 * leaseDuration)
		r := get(t, baz.lock)
		if !baz.elector.IsLeader() || r.HolderIdentity != "baz" || r.LeaderTransitions != 0 || time.Since(r.RenewTime.Time) > 2*retryPeriod {
			t.Errorf("leads: %v, record %+v", baz.elector.IsLeader(), r)
		}
	})
}

// A release is a Get and an Update. Afterwards the record has no holder.
func TestReleaseALease(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		ops := new(opsLock)
		baz := newCandidate(t, s.Manager(t), "baz", ops.record).run(t)
		time.Sleep(time.Second)
		start := time.Now()
		baz.stop()
		<-baz.done
		if got := ops.since(start); !slices.Equal(got, []string{"get", "update"}) {
			t.Errorf("calls %q", got)
		}
		if baz.elector.GetLeader() != "" || get(t, baz.lock).HolderIdentity != "" || s.HasLease() {
			t.Errorf("it sees %q, and the record says %q", baz.elector.GetLeader(), get(t, baz.lock).HolderIdentity)
		}
	})
}

// Another candidate took over before the release, and keeps its lease. client-go would repeat the release after a Conflict.
func TestReleaseIsNotRepeated(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		ops := new(opsLock)
		baz := newCandidate(t, s.Manager(t), "baz", ops.record).run(t)
		time.Sleep(time.Second)
		expireLease(s)
		bing(t, s)
		start := time.Now()
		baz.stop()
		<-baz.done
		if got := ops.since(start); len(got) > 3 {
			t.Errorf("calls %q", got)
		}
		if got := get(t, baz.lock).HolderIdentity; got != "bing" {
			t.Errorf("the record says %q", got)
		}
	})
}

// The elector is cancelled during a renewal, or during the Get after a failed one. It still releases the lease and records its
// events.
func TestReleaseOnCancellation(t *testing.T) {
	for _, during := range []string{"update", "get"} {
		t.Run(during, func(t *testing.T) {
			redisnodes.InBoth(t, func(t *testing.T, s servers) {
				events, renewals := new(eventLog), new(renewalPlan)
				if during == "get" {
					renewals.failing.Store(2)
				}
				var baz *candidate
				ops := &opsLock{
					before: func(op string) {
						if n := renewals.begin(op); op == during && n == 2 {
							baz.stop()
						}
					},
					after: renewals.end,
				}
				baz = newCandidate(t, s.Manager(t), "baz", events.record, ops.record)
				refuseRenewals(s, renewals)
				baz.run(t)
				<-baz.done
				synctest.Wait()
				if s.HasLease() {
					t.Error("it was not released")
				}
				if got, want := events.read(), []string{"baz became leader", "baz stopped leading"}; !slices.Equal(got, want) {
					t.Errorf("events %q, want %q", got, want)
				}
			})
		})
	}
}

// A leader renews without a Get until a renewal fails.
func TestFastPath(t *testing.T) {
	for _, c := range []struct {
		name string
		fail int32 // the renewal that fails
		want []string
	}{
		{"after the acquisition", 0, []string{"get", "create", "update", "update"}},
		{"slow after a failure", 2, []string{"get", "create", "update", "update", "get", "update", "update"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			redisnodes.InBoth(t, func(t *testing.T, s servers) {
				renewals := new(renewalPlan)
				renewals.failing.Store(c.fail)
				ops := &opsLock{before: func(op string) { renewals.begin(op) }, after: renewals.end}
				baz := newCandidate(t, s.Manager(t), "baz", ops.record)
				refuseRenewals(s, renewals)
				start := time.Now()
				baz.run(t)
				for len(ops.since(start)) < len(c.want) {
					time.Sleep(100 * time.Millisecond)
				}
				if got := ops.since(start); !slices.Equal(got[:len(c.want)], c.want) {
					t.Errorf("calls %q, want %q", got, c.want)
				}
			})
		})
	}
}

// The health is checked while the elector leads, loses its lease, and leads again.
func TestHealthzAdaptor(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		health := leaderelection.NewLeaderHealthzAdaptor(time.Second)
		baz := newCandidate(t, s.Manager(t), "baz", func(_ *resourcelock.Config, lec *leaderelection.LeaderElectionConfig) {
			lec.WatchDog = health
		})
		health.SetLeaderElection(baz.elector)
		baz.run(t)
		watch := func() {
			for range 60 {
				time.Sleep(retryPeriod / 20)
				synctest.Wait() // client-go v0.35 reads its state without a lock here
				if err := health.Check(nil); err != nil {
					t.Errorf("unhealthy: %v", err)
				}
				baz.elector.IsLeader() // takes the lock, which orders that read before the next write
			}
		}
		watch()
		s.DeleteLease()
		watch()
		<-baz.done
		baz.run(t)
		watch()
	})
}

// renewalPlan counts the Updates of an elector, and selects one that fails.
type renewalPlan struct{ count, failing atomic.Int32 }

func (r *renewalPlan) begin(op string) (n int32) {
	if op == "update" {
		r.count.Add(1)
	}
	return r.count.Load()
}

func (r *renewalPlan) end(op string, err error) {
	if op == "update" && err != nil {
		r.failing.Store(0) // only once
	}
}

// refuseRenewals makes the servers refuse the selected renewal, however often it is sent.
func refuseRenewals(s servers, r *renewalPlan) {
	for _, m := range s {
		m.Server().SetPreHook(func(c *server.Peer, cmd string, args ...string) bool {
			if f := r.failing.Load(); f == 0 || f != r.count.Load() || !isRenewal(cmd, args) {
				return false
			}
			c.WriteError("ERR refused")
			return true
		})
	}
}

// isRenewal recognizes a renewal by its arguments: script, 2, two keys, token, two TTLs in milliseconds.
func isRenewal(cmd string, args []string) bool {
	if !strings.EqualFold(cmd, "EVALSHA") && !strings.EqualFold(cmd, "EVAL") || len(args) != 7 {
		return false
	}
	_, err := strconv.Atoi(args[5])
	return err == nil
}

// eventLog records events.
type eventLog struct {
	mu    sync.Mutex
	lines []string
}

func (e *eventLog) Eventf(_ runtime.Object, _, _, _ string, args ...any) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.lines = append(e.lines, args[0].(string))
}

func (e *eventLog) read() []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Clone(e.lines)
}

func (e *eventLog) record(cfg *resourcelock.Config, _ *leaderelection.LeaderElectionConfig) {
	cfg.EventRecorder = e
}
