//go:build compat

package compat

import (
	"context"
	"os"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
	"github.com/ndyakov/go-redlock/resourcelock"
)

// documentedUsers returns the rules in the manual of a release: for elections without and with the optional keys, and for shards.
func documentedUsers(t *testing.T, release version) (elections map[string]string, shards string) {
	page := "docs/connect.md"
	if release.has("docs/acl.md") { // as in 74d4490 and before
		page = "docs/acl.md"
	}
	guide, err := os.ReadFile(release.path(page))
	must.Succeed(t, err)
	elections = make(map[string]string)
	for i, line := range regexp.MustCompile(`(?m)^ACL SETUSER elector (.*)$`).FindAllStringSubmatch(string(guide), -1) {
		switch rules := line[1]; {
		case i == 0:
			elections["least"] = rules
		case strings.Contains(rules, ":members"):
			shards = elections["least"] + " " + rules
		case strings.Contains(rules, ":history"):
			elections["full"] = elections["least"] + " " + rules
		}
	}
	if shards == "" {
		t.Fatalf("%s of %v is not understood", page, release)
	}
	return elections, shards
}

func TestDocumentedUserKeepsWorking(t *testing.T) {
	forEachRelease(t, func(t *testing.T, release version) {
		// as also checks that use writes those of the optional keys that the rules allow: a missing right would cost them in silence.
		as := func(name, rules string, use func(*journal), optional ...string) {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				server := redistest.Start(t)
				must.Succeed(t, server.Client().ACLSetUser(t.Context(), "elector", strings.Fields(rules)...).Err())
				use(newJournal(t, "redis://elector:PASSWORD@"+server.Addr()))
				for _, key := range optional {
					if strings.Contains(rules, key) && len(server.Client().Keys(t.Context(), "*"+key).Val()) == 0 {
						t.Errorf("no key %s is written; the ACL log is %v", key, server.Client().Do(t.Context(), "ACL", "LOG").Val())
					}
				}
			})
		}
		elections, shards := documentedUsers(t, release)
		as("shards", shards, useShards, ":term", ":history")
		for user, rules := range elections {
			as(user+"/election", rules, func(j *journal) { handOver(j, newElector) }, ":term", ":history")
			as(user+"/resourcelock", rules, func(j *journal) { handOver(j, newLeaderElector) }, ":term", ":history")
			as(user+"/run", rules, func(j *journal) { useRun(j, strings.Contains(rules, ":term")) }, ":term", ":history")

			// The page gives the rights of jobs in words. Those in Go have had a record since package cronjob.
			jobRules, lastRun := strings.ReplaceAll(rules, controller, job), " ~{"+namespace+"/"+job+"}:last-run"
			as(user+"/run --once", jobRules+lastRun, useRunOnce, ":term", ":history")
			if jobRules = strings.ReplaceAll(jobRules, ":epoch", ":fence"); release.has("cronjob") {
				jobRules += lastRun
			}
			for _, pkg := range jobPackages(release) {
				as(user+"/"+pkg, jobRules, func(j *journal) { useJob(j, pkg) }, ":term", ":last-run")
			}
		}
	})
}

func useShards(j *journal) {
	leave := j.join(present, "shards", "a")
	j.awaitLeading(map[string]int{"a": 8})
	j.join(present, "shards", "b")
	j.awaitLeading(map[string]int{"a": 4, "b": 4})
	leave()
	j.awaitLeading(map[string]int{"b": 8})
}

func useRun(j *journal, mayReserve bool) {
	j.campaign(present, "a")
	j.awaitLeading(map[string]int{"a": 1})
	j.campaign(present, "b")
	j.awaitFollowers(1)
	if mayReserve {
		j.run(present, "step-down", controller, "--to", "b")
	} else {
		j.run(present, "step-down", controller)
	}
	j.awaitLeading(map[string]int{"b": 1})
	if s := j.status(present, controller); s.Identity != "b" || s.Epoch != 2 {
		j.t.Errorf("the status is %+v", s)
	}
}

func useRunOnce(j *journal) {
	for _, want := range []string{"ran\n", ""} {
		if out := j.run(present, "run", job, "--once", "--within=1h", "--", "echo", "ran"); out != want {
			j.t.Errorf("the output is %q, want %q", out, want)
		}
	}
	if s := j.status(present, job); s.LastRun.Identity == "" {
		j.t.Errorf("the status is %+v", s)
	}
}

func useJob(j *journal, pkg string) {
	for _, identity := range []string{"a", "b"} {
		leave := j.join(present, pkg, identity)
		j.awaitRuns(2)
		leave()
	}
}

const leaseDuration, renewDeadline, retryPeriod = 15 * time.Second, 10 * time.Second, 200 * time.Millisecond

type newCandidate func(*testing.T, *redlock.Manager, string, leaderelection.LeaderCallbacks) (run func(context.Context))

func newElector(t *testing.T, m *redlock.Manager, identity string, callbacks leaderelection.LeaderCallbacks) func(context.Context) {
	e, err := election.New(election.Config{
		Manager: m, Namespace: namespace, Name: controller, Identity: identity, Callbacks: callbacks, ReleaseOnCancel: true,
		LeaseDuration: leaseDuration, RenewDeadline: renewDeadline, RetryPeriod: retryPeriod,
	})
	must.Succeed(t, err)
	return func(ctx context.Context) { _ = e.Run(ctx) }
}

func newLeaderElector(t *testing.T, m *redlock.Manager, identity string, callbacks leaderelection.LeaderCallbacks) func(context.Context) {
	lock, err := resourcelock.New(resourcelock.Config{Manager: m, Namespace: namespace, Name: controller, Identity: identity})
	must.Succeed(t, err)
	e, err := leaderelection.NewLeaderElector(leaderelection.LeaderElectionConfig{
		Lock: lock, Callbacks: callbacks, ReleaseOnCancel: true,
		LeaseDuration: leaseDuration, RenewDeadline: renewDeadline, RetryPeriod: retryPeriod,
	})
	must.Succeed(t, err)
	return e.Run
}

// handOver lets one candidate lead, renew its lease and stop, and another one follow.
func handOver(j *journal, candidate newCandidate) {
	t := j.t
	client := j.client()
	m, err := redlock.NewSingle(client, redlock.Config{OperationTimeout: 2 * time.Second})
	must.Succeed(t, err)
	defer m.Close()
	var leader atomic.Value
	var running sync.WaitGroup
	defer running.Wait()
	start := func(identity string) (stop func()) {
		run := candidate(t, m, identity, leaderelection.LeaderCallbacks{
			OnStartedLeading: func(ctx context.Context) { leader.Store(identity); <-ctx.Done() },
			OnStoppedLeading: func() {},
		})
		ctx, stop := context.WithCancel(t.Context())
		running.Go(func() { run(ctx) })
		return stop
	}

	stop := start("a")
	defer stop()
	await(t, "a leads", func() bool { return leader.Load() == "a" })
	defer start("b")()
	left := time.Duration(0)
	await(t, "a renews its lease", func() bool {
		before := left
		left = client.PTTL(t.Context(), "{"+namespace+"/"+controller+"}:lease").Val()
		return before > 0 && left > before
	})
	stop()
	await(t, "b leads", func() bool { return leader.Load() == "b" })
}
