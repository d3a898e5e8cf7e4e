package redlockelect

import (
	"context"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	"k8s.io/client-go/tools/leaderelection"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/internal/testkit/leaseserver"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

// leaderElector has the methods that both electors have.
type leaderElector interface {
	Run(context.Context)
	IsLeader() bool
	GetLeader() string
	Check(time.Duration) error
}

func (w *world) newElector(p *process) (le leaderElector) {
	var err error
	if w.isStock {
		le, err = leaderelection.NewLeaderElector(p.config)
	} else {
		le, err = p.elector.NewLeaderElector(p.config)
	}
	must.Succeed(w.t, err)
	return le
}

func TestLeaderElectorAnswersAsThatOfClientGo(t *testing.T) {
	for _, kind := range []string{"client-go", "without an address", "with Redis"} {
		inWorld(t, usual, func(w *world) {
			w.isStock = kind == "client-go"
			first := w.startLeader(releases)
			p := w.newProcess('b', releases)
			if kind == "with Redis" {
				w.connect(p, 'b')
			}
			le, answers := w.newElector(p), ""
			record := func() { answers += fmt.Sprintf("%t %q, ", le.IsLeader(), le.GetLeader()) }
			record()
			w.run(p, le.Run)
			time.Sleep(w.lease)
			record()
			first.by.cancel()
			w.nextTerm()
			record()
			p.cancel()
			<-p.exited
			record()
			if want := `false "", false "a", true "b", false "", `; answers != want || le.Check(0) != nil {
				w.t.Errorf("%s: the answers are %s and Check says %v", kind, answers, le.Check(0))
			}
		})
	}
}

func TestCheckFailsForALeaderThatNoLongerRenews(t *testing.T) {
	inWorld(t, usual, func(w *world) {
		p := w.newProcess('a')
		w.connect(p, 'a')
		le := w.newElector(p)
		w.run(p, le.Run)
		w.nextTerm()
		p.kill()
		<-p.exited
		must.Succeed(w.t, le.Check(time.Second))
		if time.Sleep(2 * w.lease); le.Check(time.Second) == nil {
			w.t.Error("Check passes")
		}
	})
}

func TestCampaignFromOnStoppedLeadingDoesNotWaitForItsOwnTerm(t *testing.T) {
	ours, _ := besideLease(t, usual, func(w *world) time.Duration {
		first := w.startLeader(func(p *process) {
			p.config.Callbacks.OnStoppedLeading = func() {
				next := p.config
				next.Callbacks.OnStoppedLeading = func() {}
				p.runOrDie(w.t.Context(), next)
			}
		})
		first.by.lacksAPI.Store(true)
		first.by.toRedis.Cut()
		time.Sleep(30 * time.Second)
		first.by.lacksAPI.Store(false)
		return w.takeover(first)
	})
	if slowestPoll := usual.retry * 22 / 10; ours > slowestPoll+time.Second {
		t.Error("the campaign waits for the last term")
	}
}

func TestOnNewLeaderGetsNoNameForAnEarlierPodWithTheSameIdentity(t *testing.T) {
	inWorld(t, usual, func(w *world) {
		first, names := w.startLeader(), make(chan string, 10)
		first.by.kill()
		w.start('b', func(p *process) {
			p.config.Lock.(*rl.LeaseLock).LockConfig.Identity = "a"
			p.config.Callbacks.OnNewLeader = func(name string) { names <- name }
		})
		if time.Sleep(w.lease / 2); len(names) > 0 {
			w.t.Errorf("a follower is told that %q leads", <-names)
		}
		if took := w.lease/2 + w.takeover(first); took > w.lease+2*w.retry {
			w.t.Errorf("the new Pod leads after %v", took)
		}
		if time.Sleep(time.Second); len(names) != 1 || <-names != "a" {
			w.t.Error("the leader is not reported once")
		}
	})
}

func TestEmptyAddressIsNone(t *testing.T) {
	t.Setenv("REDLOCK_REDIS", "")
	p := new(process)
	if p.lead(t, new(leaseserver.Server), "name"); !p.hasLogged("Redis has no address") {
		t.Error("the election does not say that it has no address")
	}
}

// With the client-go of go.mod there is nothing to refuse. make test-versions runs this test with one that has the field.
func TestRecoveryIsRefusedWhereClientGoHasIt(t *testing.T) {
	t.Setenv("REDLOCK_REDIS", miniredis.RunT(t).Addr())
	config := configOf(usual, new(leaseserver.Client), "name", "a")
	field := reflect.ValueOf(&config).Elem().FieldByName("Recovery")
	if field.IsValid() {
		field.Set(reflect.New(field.Type().Elem()))
	}
	_, err := new(Elector).NewLeaderElector(config)
	if isRefused := err != nil && strings.Contains(err.Error(), "Recovery is set"); isRefused != field.IsValid() {
		t.Errorf("client-go has the field: %t; the error is %v", field.IsValid(), err)
	}
}
