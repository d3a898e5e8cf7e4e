//go:build envtest

package envtest

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/terms"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// brisk durations are two fifths of the defaults. They leave a busy machine more room than short ones.
var brisk = durations{Lease: 6 * time.Second, Renew: 4 * time.Second, Retry: 800 * time.Millisecond}

// longOutage outlasts the lease in either store, and the time that a follower needs to notice that.
func (d durations) longOutage() time.Duration { return d.Lease + 4*d.Retry }

// linkedPod is an operator with OrLease, and its own links to the two stores.
type linkedPod struct {
	pod
	toAPI, toRedis *redistest.Proxy
}

func (w *world) startLinked(opts ...func(*plan)) linkedPod {
	w.t.Helper()
	toAPI, kubeconfig := proxied(w.t)
	toRedis := redistest.NewProxy(w.t, w.redis[0].Addr())
	links := []func(*plan){through(kubeconfig), onRedis(toRedis.Addr()), releasing}
	return linkedPod{w.startPod(byEither, append(links, opts...)...), toAPI, toRedis}
}

// startTwo returns a leader with OrLease and its follower.
func (w *world) startTwo(opts ...func(*plan)) (leader, follower linkedPod) {
	w.t.Helper()
	leader = w.startLinked(opts...)
	leader.await("leading")
	follower = w.startLinked(opts...)
	follower.awaitReady()
	w.awaitListeners(1)
	return leader, follower
}

func onRedis(addr string) func(*plan) { return func(p *plan) { p.Redis = []string{addr} } }

func releasing(p *plan) { p.Operator.ReleaseOnCancel = true }

func volatile(p *plan) { p.Operator.Volatile = true }

// crash kills p, and records that its work has ended.
func (p pod) crash() {
	p.Kill()
	p.log.add(entry{event{What: "killed", At: now()}, p.process})
}

// lease returns the Kubernetes Lease of the election, which is empty if there is none.
func (w *world) lease() *coordinationv1.Lease {
	w.t.Helper()
	lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: electionName}}
	if err := w.api.Get(w.t.Context(), client.ObjectKeyFromObject(lease), lease); client.IgnoreNotFound(err) != nil {
		w.t.Fatal(err)
	}
	return lease
}

func (w *world) leaseHolder() string { return ptr.Deref(w.lease().Spec.HolderIdentity, "") }

func (w *world) statedDuration() time.Duration {
	return time.Duration(ptr.Deref(w.lease().Spec.LeaseDurationSeconds, 0)) * time.Second
}

// awaitMissing waits until the metric of a store has this value.
func (w *world) awaitMissing(p pod, store string, value int) {
	w.t.Helper()
	p.awaitMetric(fmt.Sprintf(`redlock_leader_election_store_missing{name="%s/%s",store=%q} %d`, w.namespace, electionName, store, value))
}

// awaitBothStores waits until both stores name the leader under the epoch with which it began, and it knows that.
func (w *world) awaitBothStores(leader pod) {
	w.t.Helper()
	wait.For(w.t, "both stores name "+leader.id, func() bool {
		h, _ := candidate.Read(w.t.Context(), w.leases, candidate.KeysOf(w.namespace, electionName))
		return leader.has("cancelled") || h.HolderIdentity == leader.id && h.Epoch == leader.epoch() && w.leaseHolder() == leader.id
	})
	if leader.has("cancelled") {
		w.t.Fatalf("the term of %s has ended", leader.id)
	}
	w.awaitMissing(leader, "lease", 0)
	w.awaitMissing(leader, "redis", 0)
	wait.For(w.t, "the Lease is marked", func() bool { return w.statedDuration() == 8*w.durations.Lease })
}

// checkSameTerm checks that the first term has never paused, that no process has exited, and that the leader has both stores again.
func (w *world) checkSameTerm(leader, follower linkedPod) {
	w.t.Helper()
	w.awaitBothStores(leader.pod)
	if n := w.checkTerms(); n != 1 || leader.has("returned") || follower.has("returned") {
		w.t.Fatalf("there were %d terms, or a process has exited", n)
	}
}

// awaitTakeover waits until next leads. That must not have needed the expiry of a marked Lease, which takes eight LeaseDurations.
func (w *world) awaitTakeover(next linkedPod) {
	w.t.Helper()
	wait.Within(w.t, 6*w.durations.Lease, next.id+" leads", func() bool { return next.has("leading") })
}

// checkReplaced checks that next begins with both stores, and as the second leader.
func (w *world) checkReplaced(next linkedPod) {
	w.t.Helper()
	w.awaitTakeover(next)
	w.awaitBothStores(next.pod)
	if n := w.checkTerms(); n != 2 || next.has("returned") {
		w.t.Errorf("there were %d terms, or the next leader has exited", n)
	}
}

// checkTerms checks that the work of each operator has ended before that of the next begins, and that epochs grow. It returns the
// number of terms.
func (w *world) checkTerms() int {
	w.t.Helper()
	w.log.mu.Lock()
	entries := slices.Clone(w.log.entries)
	w.log.mu.Unlock()
	slices.SortStableFunc(entries, func(a, b entry) int { return cmp.Compare(a.At, b.At) })
	var all []terms.Term
	for _, e := range entries {
		switch last := len(all) - 1; {
		case e.What == "leading":
			if e.Epoch == 0 && e.by.kind != byLease {
				w.t.Errorf("%s leads without an epoch", e.by.id)
			}
			all = append(all, terms.Term{Who: e.by.id, Epoch: e.Epoch, NoEpoch: e.Epoch == 0, From: time.Unix(0, e.At)})
		case last >= 0 && all[last].Who == e.by.id && (e.What == "stopped leading" || e.What == "killed"):
			all[last].To = time.Unix(0, e.At)
		}
	}
	if err := terms.Check(all); err != nil {
		w.t.Error(err)
	}
	return len(all)
}
