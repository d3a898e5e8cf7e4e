//go:build servers

package servers

import (
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

// sluggish is a Redis whose answers to the candidates can be delayed.
type sluggish struct {
	address string
	primary *redistest.Server
	proxies []*redistest.Proxy

	hasSentinels bool
}

func sluggishServer(t *testing.T) sluggish {
	s := redistest.Start(t)
	p := redistest.NewProxy(t, s.Addr())
	return sluggish{address: p.Addr(), primary: s, proxies: []*redistest.Proxy{p}}
}

// sluggishSentinel has proxies that only the candidates use: Sentinels that got slow answers would fail over. The proxies rewrite
// the ports that the Sentinels name, so that no candidate finds a faster way.
func sluggishSentinel(t *testing.T) sluggish {
	d := redistest.StartSentinel(t)
	s := sluggish{primary: d.Primary(), hasSentinels: true}
	servers := append([]*redistest.Server{s.primary}, d.Sentinels()...)
	for _, server := range servers {
		s.proxies = append(s.proxies, redistest.NewProxy(t, server.Addr()))
	}
	var addresses []string
	for _, p := range s.proxies[1:] {
		addresses = append(addresses, p.Addr())
		for i, server := range servers {
			p.Replace(redistest.ToClient, portInReply(server.Addr()), portInReply(s.proxies[i].Addr()))
		}
	}
	s.address = "redis-sentinel://" + strings.Join(addresses, ",") + "?master_name=" + d.Name()
	return s
}

func portInReply(addr string) string {
	_, port, _ := net.SplitHostPort(addr)
	return "\r\n" + port + "\r\n"
}

func (s sluggish) delay(d time.Duration) {
	for _, p := range s.proxies {
		p.Delay(redistest.ToClient, d)
	}
}

// whenSlow runs test with each kind of Redis and each time for an answer.
func whenSlow(t *testing.T, test func(t *testing.T, s sluggish, answer time.Duration)) {
	subtests := make(map[string]func(*testing.T))
	for name, start := range map[string]func(*testing.T) sluggish{"server": sluggishServer, "Sentinel": sluggishSentinel} {
		for _, answer := range []time.Duration{700 * time.Millisecond, 2 * time.Second} {
			subtests[name+" "+answer.String()] = func(t *testing.T) { test(t, start(t), answer) }
		}
	}
	together(t, subtests)
}

// pastTheLease is for how long a fault lasts that must cost no term: a leader that it hinders has lost its lease by then.
const pastTheLease = 21 * time.Second

func TestSlowAnswersCostNoTerm(t *testing.T) {
	t.Parallel()
	whenSlow(t, func(t *testing.T, s sluggish, answer time.Duration) {
		kinds, leases := allKinds, 2
		if s.hasSentinels && answer >= 2*time.Second { // docs/redis.md#all-setups promises this only to a process with one lease.
			kinds, leases = []kind{byCommand, byElector, byLeaderElector}, 1
		}
		locks := holdLeases(t, s.address, leases)
		// The first run meets a Manager that does not know yet how slow Redis is: one attempt fails, and the job pauses. Then it
		// needs a read, the acquisition, another read and a write; two answers for a login; and two for scripts that are not loaded.
		const failedAttempt, longestPause = 500 * time.Millisecond, 3 * time.Second
		job := newTicker(t, at(s.address), 10*answer, failedAttempt+longestPause+8*answer+slack).start(redlock.Config{})
		f := newField(t, at(s.address), defaults, redlock.Config{}, kinds...).start()
		failed := time.Now()
		s.delay(answer)
		time.Sleep(pastTheLease)
		for _, l := range locks {
			if !l.Held() {
				t.Errorf("one of %d leases of a Manager is lost: %v", leases, l.Err())
			}
		}
		f.wantKept(failed, 10*answer)
		job.awaitRuns(1)
	})
}

// holdLeases takes n leases whose renewals are due at different times. So their Manager needs only one connection while Redis is fast.
func holdLeases(t *testing.T, address string, n int) (locks []*redlock.Lock) {
	m := open(t, address, redlock.Config{Expiry: 15 * time.Second})
	for i := range n {
		l := m.NewLock(redistest.Key(t)+strconv.Itoa(i), redlock.WithAutoRenew(2*time.Second), redlock.WithRenewDeadline(10*time.Second))
		must.Succeed(t, l.Lock(t.Context()))
		locks = append(locks, l)
		time.Sleep(time.Second)
	}
	return locks
}

// startAnswers bounds the answers that a new process waits for, one after the other: those of Sentinels, of handshakes, of scripts
// that are not loaded, and of attempts that it gave up before it knew how slow Redis is.
const startAnswers = 20

func TestSlowAnswersLetANewProcessLeadAndRelease(t *testing.T) {
	t.Parallel()
	whenSlow(t, func(t *testing.T, s sluggish, answer time.Duration) {
		s.delay(answer)
		f := newField(t, at(s.address), defaults, redlock.Config{}, allKinds...)
		begin := time.Now()
		f.join("first")
		f.each(func(x *contest) {
			first, ok := x.awaitTerm(1, begin, startAnswers*answer+2*x.pollPeriod())
			if !ok {
				return
			}
			t.Logf("%v: it leads after %v", x, first.From.Sub(begin))
			time.Sleep(x.renewPeriod() + answer)
			x.wantUnbroken(begin)
			x.all()[0].end()
			if n, err := s.primary.Client().Exists(t.Context(), x.leaseKey()).Result(); n != 0 || err != nil {
				t.Errorf("%v: the lease is not released (%v): %s", x, err, x.logs())
			}
		})
	})
}

// Readiness calls Probe again and again. The first calls may fail, because the Manager learns from late answers.
func TestSlowAnswersLetANewProcessBecomeReady(t *testing.T) {
	t.Parallel()
	whenSlow(t, func(t *testing.T, s sluggish, answer time.Duration) {
		s.delay(answer)
		x := newField(t, at(s.address), defaults, redlock.Config{}, byElector)[0]
		m := open(t, s.address, redlock.Config{})
		var err error
		probe := func() bool {
			time.Sleep(time.Second)
			err = m.Probe(t.Context(), x.leaseKey(), x.counterKey())
			return err == nil
		}
		begin := time.Now()
		if !x.judge.await(begin, startAnswers*answer, probe) {
			t.Fatalf("not ready after %v: %v", time.Since(begin), err)
		}
		t.Logf("ready after %v", time.Since(begin))
		for range 3 {
			if !probe() && !x.judge.wasBusy(begin) {
				t.Errorf("no longer ready: %v", err)
			}
		}
	})
}

// Patience with slow answers must not keep a client with a primary and a Sentinel that give none.
func TestSlowAnswersAreToldFromSilence(t *testing.T) {
	t.Parallel()
	d := redistest.StartSentinel(t)
	primary, replica, sentinel := d.Primary(), d.Replica(), d.Sentinels()[0]
	address := "redis-sentinel://" + sentinel.Addr() + "?master_name=" + d.Name() // the clients learn of the others
	f := newField(t, at(address), durations{45 * time.Second, 35 * time.Second, time.Second}, redlock.Config{}, allKinds...).start()
	awaitReplicated(t, primary)
	failed := time.Now()
	sentinel.Stop()
	primary.Stop()
	awaitPromoted(t, d, primary)
	back := time.Now()
	f.each(func(x *contest) {
		x.awaitRenewal(replica, findsWithin+x.renewPeriod())
		x.wantUnbroken(failed)
		x.record(x.row(failed, back), -1)
	})
}
