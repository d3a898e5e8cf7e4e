package redlockelect

import (
	"context"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/client-go/tools/leaderelection"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/testkit/leaseserver"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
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

func TestFakeClientsetLeadsWithAnAddress(t *testing.T) {
	t.Setenv("REDLOCK_REDIS", miniredis.RunT(t).Addr())
	config := configOf(durations{3 * time.Second, 2 * time.Second, time.Second / 10}, nil, "name", "a")
	config.Lock.(*rl.LeaseLock).Client = fake.NewClientset().CoordinationV1()
	ctx, cancel := context.WithCancel(t.Context())
	config.Callbacks.OnStartedLeading = func(term context.Context) {
		defer cancel()
		time.Sleep(config.LeaseDuration)
		if _, hasEpoch := election.EpochFrom(term); !hasEpoch || term.Err() != nil {
			t.Errorf("the term has an epoch: %t; it has ended with %v", hasEpoch, context.Cause(term))
		}
	}
	new(Elector).RunOrDie(ctx, config)
	<-ctx.Done()
}

func TestEmptyAddressIsNone(t *testing.T) {
	t.Setenv("REDLOCK_REDIS", "")
	p := new(process)
	if p.lead(t, new(leaseserver.Server), "name"); !p.hasLogged("Redis has no address") {
		t.Error("the election does not say that it has no address")
	}
}

func TestElectionsOfAnElectorShareItsConnections(t *testing.T) {
	redis, api, p := redistest.Start(t), new(leaseserver.Server), new(process)
	t.Setenv("REDLOCK_REDIS", redis.Addr())
	admin := redis.Client()
	connections := func() int { return strings.Count(admin.ClientList(context.Background()).Val(), "\n") - 1 }
	t.Cleanup(func() { wait.For(t, "the last election has closed them", func() bool { return connections() == 0 }) })
	for i := range 30 {
		p.lead(t, api, fmt.Sprint("lease-", i))
	}
	if n := connections(); n == 0 || n > 10 {
		t.Errorf("30 elections have %d connections", n)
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
