package electiontest

import (
	"context"
	"math"
	"reflect"
	"sync"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/redis/go-redis/v9"
	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/memredis"
	"github.com/ndyakov/go-redlock/redlock"
)

// Rival is the identity of the leader that LetAnotherLead starts.
const Rival = "electiontest-rival"

// timeout bounds each wait.
const timeout = 2 * time.Minute

// replyTime lets a leader get the reply to its acquisition, which Redis shows earlier. After a Cut in between it would never lead.
const replyTime = 10 * time.Millisecond

// Redis is an in-memory Redis that stops with its test. Call its methods from the test's goroutine, because they fail the test on errors.
type Redis struct {
	// Manager is for the code under test.
	Manager *redlock.Manager

	t      testing.TB
	server *miniredis.Miniredis
	link   *memredis.Link // of Manager
	other  *redlock.Manager
}

// New starts a Redis.
func New(t testing.TB) *Redis {
	t.Helper()
	server, err := memredis.Start()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Close)
	memredis.GiveID(server)
	r := &Redis{t: t, server: server, link: memredis.NewLink(server)}
	r.Manager, r.other = r.over(r.link), r.NewManager()
	return r
}

// NewManager returns a Manager for another replica, which Cut does not affect.
func (r *Redis) NewManager() *redlock.Manager { return r.over(memredis.NewLink(r.server)) }

func (r *Redis) over(link *memredis.Link) *redlock.Manager {
	options := memredis.Options(link.Dial)
	options.DialerRetries, options.PoolSize = 1, 1<<16 // after PoolSize failed dials, a goroutine would outlive the test
	// Newer versions of go-redis have a small second pool, which would leave such a goroutine too.
	if size := reflect.ValueOf(options).Elem().FieldByName("PipelinePoolSize"); size.CanInt() {
		size.SetInt(-1)
	}
	client := redis.NewClient(options)
	m, err := redlock.NewSingle(client)
	r.check(err)
	r.t.Cleanup(func() {
		_ = m.Close()
		_ = client.Close()
		link.Cut()
	})
	return m
}

// Cut disconnects Manager from Redis. Its leaders stop at their RenewDeadline.
func (r *Redis) Cut() { r.link.Cut() }

// Mend undoes Cut.
func (r *Redis) Mend() { r.link.Mend() }

// LoseLease deletes an election's lease. The leader notices at its next renewal.
func (r *Redis) LoseLease(namespace, name string) {
	r.t.Helper()
	keys, err := candidate.NewKeys(namespace, name)
	r.check(err)
	if !r.server.Del(keys.Lease) {
		r.t.Fatalf("electiontest: %s/%s has no leader: call AwaitLeader first", namespace, name)
	}
}

// AwaitLeader returns the leader of an election as soon as there is one.
func (r *Redis) AwaitLeader(namespace, name string) election.Leader {
	r.t.Helper()
	return r.await(namespace, name, func(election.Leader) bool { return true })
}

func (r *Redis) await(namespace, name string, suits func(election.Leader) bool) (found election.Leader) {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	for l := range election.Watch(ctx, r.other, namespace, name) {
		if ctx.Err() == nil && l.Identity != "" && suits(l) {
			found = l
			cancel()
		}
	}
	if found.Identity == "" {
		r.t.Fatalf("electiontest: no such leader of %s/%s within %v: check the name, and that work ends with its context", namespace, name, timeout)
	}
	time.Sleep(replyTime)
	return found
}

// LetAnotherLead asks the leader to step down, if there is one, and returns when Rival leads. Rival leads until resign is called or the
// test ends, regardless of other candidates' Priority.
func (r *Redis) LetAnotherLead(namespace, name string) (resign func()) {
	r.t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	rival, err := election.New(election.Config{
		Manager: r.other, Namespace: namespace, Name: name, Identity: Rival, Priority: math.MaxInt32, ReleaseOnCancel: true,
		Callbacks: leaderelection.LeaderCallbacks{OnStartedLeading: func(context.Context) {}, OnStoppedLeading: func() {}},
	})
	var running sync.WaitGroup
	resign = func() { cancel(); running.Wait() }
	r.t.Cleanup(resign)
	r.check(err)
	running.Go(func() { _ = rival.Run(ctx) })
	r.await(namespace, name, func(l election.Leader) bool {
		if l.Identity != Rival {
			_ = election.RequestStepDown(ctx, r.other, namespace, name) // it may have ended already
		}
		return l.Identity == Rival
	})
	return resign
}

func (r *Redis) check(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatalf("electiontest: %v", err)
	}
}
