//go:build compat

package compat

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/apiserver"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/process"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

const (
	operatorLease = 6 * time.Second   // the LeaseDuration of all operators
	maxAPIOutage  = 8 * operatorLease // its default
)

// beforeMarkEnds is the limit for a takeover that must not wait for a marked Lease to expire. Such a takeover needs about 8 s.
const beforeMarkEnds = maxAPIOutage - operatorLease

// image says which operator a Pod runs.
type image struct {
	name     string
	version  version
	hasRedis bool // with OrLease; otherwise it has a plain Lease
}

// deployment is the Pods of one election, with a Redis of their own.
type deployment struct {
	*journal
	server *apiserver.Server
	redis  *redistest.Server
	pods   int // so far
}

// pod is an operator with its own ways to both stores. Nothing restarts it.
type pod struct {
	identity       string
	toAPI, toRedis *redistest.Proxy
	process        *process.Process
	leave          func()
}

func newDeployment(t *testing.T, server *apiserver.Server) *deployment {
	redis := redistest.Start(t)
	return &deployment{journal: newJournal(t, "redis://"+redis.Addr()), server: server, redis: redis}
}

func (d *deployment) startPod(i image) *pod {
	d.pods++
	toAPI, kubeconfig := d.server.Proxy(d.t, d.server.Path)
	p := &pod{identity: fmt.Sprint(i.name, "-", d.pods), toAPI: toAPI, toRedis: redistest.NewProxy(d.t, d.redis.Addr())}

	election := strings.NewReplacer("/", "-", "_", "-").Replace(strings.ToLower(d.t.Name()))
	args := []string{"--identity=" + p.identity, "--election=" + election, "--lease-duration=" + operatorLease.String()}
	if i.hasRedis {
		args = append(args, "--leader-elect-redis="+p.toRedis.Addr(), "--leader-elect-redis-or-lease")
	}
	cmd := exec.Command(i.version.path("redlockctrl", "program"), args...)
	cmd.Env = []string{"KUBECONFIG=" + kubeconfig}
	p.process, p.leave = d.startUntilLeft(cmd, p.identity)
	return p
}

// startPair returns when the first Pod leads, and the second has had time to follow it.
func (d *deployment) startPair(first, second image) (leader, follower *pod) {
	d.t.Helper()
	leader = d.startPod(first)
	d.awaitLeader(leader, wait.Timeout)
	follower = d.startPod(second)
	d.keepLeader(operatorLease)
	return leader, follower
}

// kill also ends the leader's term in the journal, since the process cannot.
func (d *deployment) kill(leader *pod) {
	leader.process.Kill()
	_, err := fmt.Fprintln(d.file, "end", leader.identity, 0, 0)
	must.Succeed(d.t, err)
}

func (d *deployment) awaitLeader(p *pod, within time.Duration) {
	d.t.Helper()
	wait.Within(d.t, within, p.identity+" leads", func() bool {
		leading, _ := d.replay()
		return leading[p.identity] == 1
	})
}

// keepLeader waits for a leader, and fails the test unless its term then lasts for span.
func (d *deployment) keepLeader(span time.Duration) {
	d.t.Helper()
	var before []string
	wait.Within(d.t, beforeMarkEnds, "a Pod leads", func() bool {
		var leading map[string]int
		leading, before = d.replay()
		return len(leading) == 1
	})
	time.Sleep(span)
	if leading, terms := d.replay(); len(leading) != 1 || len(terms) != len(before) {
		d.t.Fatalf("the last of the terms %q has not lasted for %v: now %v leads", before, span, leading)
	}
}

// rollOut replaces each Pod as a Deployment does: the next one starts before the former one stops.
func (d *deployment) rollOut(pods []*pod, to image) {
	d.t.Helper()
	for i, former := range pods {
		pods[i] = d.startPod(to)
		d.keepLeader(operatorLease * 3 / 2) // a Pod that overlooks the leader would have begun by then
		former.leave()
	}
	d.keepLeader(operatorLease / 2)
}
