package candidate_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/kubelet"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redisnodes"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestInstanceIsKnownOnlyFromOneTerminationLog(t *testing.T) {
	const uid = "0c4e2b9a-7f31-4c55-9d0e-5a1b2c3d4e5f"
	mount := func(source string) string {
		return "1523 1510 254:1 " + source + " /dev/termination-log rw,relatime - ext4 /dev/vda1 rw\n"
	}
	own := mount("/var/lib/kubelet/pods/" + uid + "/containers/manager/5d41402a")
	others := mount("/var/lib/kubelet/pods/"+uid+"/etc-hosts") + "1510 1400 0:90 / / ro,relatime - overlay overlay rw\n"
	known := candidate.Instance{Pod: uid, Container: "manager", ID: "5d41402a"}
	for name, c := range map[string]struct {
		mountInfo string
		want      candidate.Instance
	}{
		"a container":             {others + own, known},
		"a disk of the kubelet's": {mount("/pods/" + uid + "/containers/manager/5d41402a"), known},
		"a node of kind":          {mount("/docker/volumes/37994323df74/_data/lib/kubelet/pods/" + uid + "/containers/manager/5d41402a"), known},
		"the same log twice":      {own + own, known},
		"a laptop":                {mountInfo: others},
		"no file":                 {},
		"a damaged file":          {mountInfo: "1523\n\n1 2 3\n"},
		"two logs":                {mountInfo: own + strings.Replace(own, "manager", "proxy", 1)},
		"a log that was deleted":  {mountInfo: strings.Replace(own, "5d41402a", "5d41402a//deleted", 1)},
		"another form":            {mountInfo: strings.Replace(own, "5d41402a", "termination-log", 1)},
		"a static Pod":            {mountInfo: strings.Replace(own, uid, strings.ReplaceAll(uid, "-", ""), 1)},
		"only its mount point":    {mountInfo: "1 2 0:1 / /pods/" + uid + "/containers/manager/5d41402a rw - tmpfs tmpfs rw\n"},
	} {
		if got := candidate.ParseInstance(c.mountInfo); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}

const ttl = 15 * time.Second

// cluster is Redis in virtual time, with candidates in containers.
type cluster struct {
	t       *testing.T
	servers redisnodes.Servers
	links   redisnodes.Network // These are the links of the latest Manager.
}

func inBothModes(t *testing.T, test func(*testing.T, *cluster)) {
	redisnodes.InBoth(t, func(t *testing.T, s redisnodes.Servers) { test(t, &cluster{t: t, servers: s}) })
}

func (c *cluster) manager() (m *redlock.Manager) {
	m, c.links = c.servers.Remote(c.t)
	return m
}

// start returns a candidate whose identity is the same in all Pods.
func (c *cluster) start(pod, instance int, hasProof bool) *candidate.Candidate {
	m := c.manager()
	defer kubelet.Start(m, pod, instance)()
	started, err := candidate.New(candidate.Config{
		Manager: m, Name: "web", Identity: "web-0", QuorumFencing: true, RetryPeriod: 2 * time.Second, ProofOfDeath: hasProof,
	})
	must.Succeed(c.t, err)
	return started
}

// lead begins a term that nobody renews.
func (c *cluster) lead(leader *candidate.Candidate) *candidate.Term {
	c.t.Helper()
	term, err := leader.Acquire(c.t.Context(), candidate.Attempt{LeaseDuration: ttl})
	must.Succeed(c.t, err)
	time.Sleep(time.Second)
	return term
}

func (c *cluster) isHeldFor(reader *candidate.Candidate) bool {
	c.t.Helper()
	h, err := reader.Contend(c.t.Context(), ttl)
	must.Succeed(c.t, err)
	return h.Held()
}

func TestOnlyTheNextInstanceOfItsContainerEndsATerm(t *testing.T) {
	inBothModes(t, func(t *testing.T, c *cluster) {
		dead := c.lead(c.start(1, 1, true))
		for name, other := range map[string]*candidate.Candidate{
			"a second process of the instance": c.start(1, 1, true),
			"a Pod with the same name":         c.start(2, 2, true),
			"a candidate that has it off":      c.start(1, 2, false),
		} {
			if !c.isHeldFor(other) {
				t.Fatalf("%s ends the term", name)
			}
		}
		next := c.start(1, 2, true)
		if c.isHeldFor(next) {
			t.Fatal("the next instance does not end the term")
		}
		term := c.lead(next)
		terms, err := c.manager().History(t.Context(), next.Keys.Lease, next.Keys.Epoch)
		if must.Succeed(c.t, err); len(terms) != 2 || terms[0].Reason != redlock.EndCrashed || terms[0].Epoch != dead.Epoch || term.Epoch <= dead.Epoch {
			t.Errorf("the history is %+v", terms)
		}
	})
}

func TestTermWithoutAnInstanceIsNotEnded(t *testing.T) {
	inBothModes(t, func(t *testing.T, c *cluster) {
		c.lead(c.start(1, 1, false))
		if !c.isHeldFor(c.start(1, 2, true)) {
			t.Error("it is ended")
		}
	})
}

func TestEndOfACrashedTermEndsNoLockDelay(t *testing.T) {
	loseTimer := func(c *cluster) {
		for _, server := range c.servers {
			server.Del("{/web}:timer")
		}
	}
	for name, leadDuringDelay := range map[string]func(*cluster, *candidate.Candidate){
		"Redis has lost data in the term": func(c *cluster, leader *candidate.Candidate) {
			c.lead(leader)
			loseTimer(c)
		},
		"its copy has taken the place of the delay": func(c *cluster, leader *candidate.Candidate) {
			c.lead(c.start(2, 1, true))
			for _, server := range c.servers {
				server.Del("{/web}:lease")
			}
			loseTimer(c)
			term := leader.NewTerm(candidate.Attempt{LeaseDuration: ttl}, 7, time.Now(), false)
			_, err := term.Copy(c.t.Context(), term.FirstMetadata())
			must.Succeed(c.t, err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBothModes(t, func(t *testing.T, c *cluster) {
				leadDuringDelay(c, c.start(1, 1, true))
				synctest.Wait() // A dead process sends nothing more.
				next := c.start(1, 2, true)
				if c.isHeldFor(next) {
					t.Fatal("the term is not ended")
				}
				if _, err := next.Acquire(t.Context(), candidate.Attempt{LeaseDuration: ttl}); !errors.Is(err, redlock.ErrNotAcquired) {
					t.Fatalf("an attempt right after the release returns %v", err)
				}
				synctest.Wait() // A node reports the delay only when the release has reached it.
				if _, err := next.Acquire(t.Context(), candidate.Attempt{LeaseDuration: ttl}); redlock.DelayOf(err) < ttl-2*time.Second {
					t.Errorf("the next attempt meets a delay of %v: %v", redlock.DelayOf(err), err)
				}
			})
		})
	}
}

func TestCrashesCountUntilATermHasLastedForAnHour(t *testing.T) {
	inBothModes(t, func(t *testing.T, c *cluster) {
		for instance, want := range []int{0, 1, 2, 3, 1} {
			leader := c.start(1, instance, true)
			if c.isHeldFor(leader) || leader.Instance().Crashes != want {
				t.Fatalf("instance %d counts %d crashes, want %d", instance, leader.Instance().Crashes, want)
			}
			lasts := ttl
			if want == 3 {
				lasts = 2 * time.Hour
			}
			_, err := leader.Acquire(t.Context(), candidate.Attempt{LeaseDuration: lasts})
			must.Succeed(c.t, err)
			time.Sleep(lasts * 3 / 4)
		}
	})
}

func TestLateWriteOfACrashedLeaderEndsNoLockDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t, servers: redisnodes.Start(t, 3)}
		c.lead(c.start(2, 1, true))
		leader := c.start(1, 1, true)
		slowLink := c.links[2]
		c.isHeldFor(leader) // The read opens the connections.
		synctest.Wait()
		for _, server := range c.servers {
			server.Del("{/web}:lease")
			server.Del("{/web}:timer")
		}
		slowLink.Hold(bubble.ToServer)
		term := leader.NewTerm(candidate.Attempt{LeaseDuration: ttl}, 7, time.Now(), false)
		_, err := term.Copy(t.Context(), term.FirstMetadata())
		must.Succeed(t, err)

		next := c.start(1, 2, true)
		if c.isHeldFor(next) {
			t.Fatal("the term is not ended")
		}
		synctest.Wait()
		slowLink.Release(bubble.ToServer)
		for waited := time.Duration(0); waited < ttl-3*time.Second; waited += time.Second {
			synctest.Wait()
			if _, err := next.Acquire(t.Context(), candidate.Attempt{LeaseDuration: ttl}); !errors.Is(err, redlock.ErrNotAcquired) {
				t.Fatalf("an attempt after %v returns %v", waited, err)
			}
			time.Sleep(time.Second)
		}
	})
}
