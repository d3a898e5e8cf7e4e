package resourcelock_test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"
	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/leaderelection"

	internal "github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/memredis"
	"github.com/ndyakov/go-redlock/internal/testkit/leaseserver"
	"github.com/ndyakov/go-redlock/resourcelock"
)

// cluster is an API server, with the Redis that its candidates use.
type cluster struct {
	t     *testing.T
	api   *leaseserver.Server
	redis servers
}

// withIDs gives the servers an ID, which miniredis lacks.
func (s servers) withIDs() servers { return s.withID("e1") }

func (s servers) withID(id string) servers { return s.withInfo("master_replid:" + id) }

func (s servers) withInfo(lines ...string) servers {
	for _, m := range s {
		memredis.SetInfo(m, lines...)
	}
	return s
}

func newCluster(t *testing.T, redis servers) cluster {
	return cluster{t, new(leaseserver.Server), redis}
}

// pod is a candidate with OrLease and Lock.Context, and its own links to both stores.
type pod struct {
	*candidate
	work    context.Context
	toRedis network

	mu   sync.Mutex
	fate func(leaseserver.Request) leaseserver.Fate
	log  []string
}

// start returns a second after the Pod has started.
func (c cluster) start(name string, opts ...option) *pod {
	c.t.Helper()
	m, toRedis := c.redis.remote(c.t)
	p := &pod{toRedis: toRedis}
	orLease := func(cfg *resourcelock.Config, _ *leaderelection.LeaderElectionConfig) {
		cfg.OrLease = &resourcelock.Lease{Client: &leaseserver.Client{Server: c.api, Fate: p.fateOf}}
		cfg.Logger = funcr.New(p.noteLine, funcr.Options{})
	}
	p.candidate = newCandidate(c.t, m, name, append([]option{fast, orLease}, opts...)...)
	work, cancel := p.lock.Context(context.Background())
	c.t.Cleanup(cancel)
	p.work = work
	p.runIn(c.t, work).reportStop(work, cancel)
	time.Sleep(time.Second)
	synctest.Wait() // The first renewal ends at this very moment.
	return p
}

func (p *pod) fateOf(r leaseserver.Request) leaseserver.Fate {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.fate == nil {
		return leaseserver.Fate{}
	}
	return p.fate(r)
}

func (p *pod) setFate(fate func(leaseserver.Request) leaseserver.Fate) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.fate = fate
}

func (p *pod) noteLine(_, line string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.log = append(p.log, line)
}

func (p *pod) linesWith(text string) (lines []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, line := range p.log {
		if strings.Contains(line, text) {
			lines = append(lines, line)
		}
	}
	return lines
}

func (p *pod) leads() bool {
	term := internal.From(p.work)
	return term.Lease != nil && term.Held() && p.work.Err() == nil
}

func (c cluster) lease() *coordinationv1.Lease {
	c.t.Helper()
	lease, err := (&leaseserver.Client{Server: c.api}).Leases("ns").Get(c.t.Context(), "name", metav1.GetOptions{})
	if err != nil {
		c.t.Fatal(err)
	}
	return lease
}

// store creates the Lease, or replaces it.
func (c cluster) store(lease *coordinationv1.Lease) {
	c.t.Helper()
	lease.Name = "name"
	if _, err := (&leaseserver.Client{Server: c.api}).Leases("ns").Update(c.t.Context(), lease, metav1.UpdateOptions{}); err != nil {
		c.t.Fatal(err)
	}
}

func (c cluster) statedDuration() time.Duration {
	return time.Duration(*c.lease().Spec.LeaseDurationSeconds) * time.Second
}
