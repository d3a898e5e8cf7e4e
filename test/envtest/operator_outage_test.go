//go:build envtest

package envtest

import (
	"strings"
	"testing"
	"time"

	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

func endOutage(p *redistest.Proxy) {
	p.Accept()
	p.Release(redistest.ToServer | redistest.ToClient)
}

// test/baddays has the outage in which connections are refused.
func TestSilenceOfTheAPIServerThatAllShareEndsOnlyTheLeaderOfALease(t *testing.T) {
	besideLease(t, full, func(t *testing.T, w *world, by lockKind) {
		proxy, path := proxied(t)
		leader := w.startPod(by, through(path))
		leader.await("leading")
		follower := w.startPod(by, through(path)).awaitReady()

		proxy.Hold(redistest.Both)
		if by == byLease {
			leader.await("returned")
			return
		}
		time.Sleep(20 * time.Second) // A leader that was alone with this outage would be replaced by now.
		endOutage(proxy)
		time.Sleep(12 * time.Second) // A follower would have asked for the lease by now.
		if leader.has("cancelled") || follower.has("leading") || follower.has("returned") || w.holder().Unable {
			t.Error("the outage has moved the leader, ended a process, or left the leader unable to work")
		}
	})
}

func TestOperatorWithRefusedCredentialsLeavesTheLeadToAnother(t *testing.T) {
	besideLease(t, short, func(t *testing.T, w *world, by lockKind) {
		refused := kubeconfigAs(t, func(user *clientcmdapi.AuthInfo) { *user = clientcmdapi.AuthInfo{Token: "revoked-token"} })
		first := w.startPod(by, through(refused)).awaitReady()
		if by == byRedis { // nobody is better yet
			first.await("leading")
		}
		w.startPod(by).await("leading")
		if first.Kill(); strings.Contains(first.Log(), "revoked-token") {
			t.Error("the log has the token")
		}
	})
}

// The holder of a Lease survives its deletion, so that one loses the API server instead.
func TestStartReturnsAtOnceAfterALossAlthoughWorkIgnoresItsContext(t *testing.T) {
	besideLease(t, full, func(t *testing.T, w *world, by lockKind) {
		proxy, path := proxied(t)
		leader := w.startPod(by, through(path), func(p *plan) { p.Linger = time.Hour })
		leader.await("leading")
		next := w.startPod(by).awaitReady()

		if by == byLease {
			proxy.Refuse()
		} else {
			time.Sleep(full.Retry) // the follower reads the term, and so notices that Redis forgets it
			w.redis[0].RestartEmpty()
		}
		returned, began := leader.await("returned").At, next.await("leading").At
		if exit := leader.awaitExit(); exit.Error == "" || began < returned {
			t.Errorf("Start returns %q, or after the next leader has begun", exit.Error)
		}
	})
}

// These are the steps of docs/migrating.md#if-redis-is-gone-for-good.
func TestEmergencyExitLeadsBackToTheLease(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1, short)
	installFence(t, w.api, w.namespace)
	cm := fencedObject(w.namespace, "cm", "")
	checkRefused(t, w.api.Create(t.Context(), cm), "")
	writes := func(p *plan) { p.Operator.Writes = cm.Name }
	leader := w.startPod(byRedis, writes)
	leader.await("wrote")
	follower := w.startPod(byRedis).awaitReady()

	w.redis[0].Kill()
	leader.awaitExit()
	stepTwo := w.startPod(byBoth)
	stepTwo.await("warm")
	time.Sleep(short.Lease)
	if stepTwo.isReady() || stepTwo.has("leading") {
		t.Error("a Pod of step 2 is ready without Redis, or leads")
	}

	stepTwo.terminate() // scale to 0
	stepTwo.awaitExit()
	if follower.stopAndCount(`logger="redlock.go-redis"`) == 0 || strings.Contains("\n"+follower.Log(), "\nredis: ") {
		t.Error("the lines of go-redis do not reach the manager's logger")
	}
	back := w.startPod(byLease, writes).awaitReady()
	back.await("wrote")
}
