//go:build envtest

package envtest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// awaitEvent waits until kubectl get events shows that a candidate has done what.
func (w *world) awaitEvent(what string) {
	w.t.Helper()
	wait.For(w.t, "an event says "+what, func() bool {
		var events corev1.EventList
		checkRefused(w.t, w.api.List(w.t.Context(), &events, client.InNamespace(w.namespace)), "")
		return slices.ContainsFunc(events.Items, func(e corev1.Event) bool {
			return strings.HasSuffix(e.Message, " "+what) && e.Reason == "LeaderElection" && e.Type == corev1.EventTypeNormal &&
				e.InvolvedObject.Kind == "Lease" && e.InvolvedObject.Name == electionName
		})
	})
}

func TestOperatorShowsWhoLeads(t *testing.T) {
	besideLease(t, short, func(t *testing.T, w *world, by lockKind) {
		leader := w.startPod(by)
		leader.await("elected")
		w.awaitEvent("became leader")
		follower := w.startPod(by).awaitReady()
		leader.awaitMetric(fmt.Sprintf("leader_election_master_status{name=%q} 1", electionName))
		follower.awaitMetric(fmt.Sprintf("leader_election_master_status{name=%q} 0", electionName))
		if !follower.has("warm") || follower.has("elected") || follower.has("leading") {
			t.Error("the follower is not warm, or is elected")
		}
	}, byBoth, byEither)
}

func TestOperatorReleasesTheLeaseAfterItsWorkAndOnlyWithReleaseOnCancel(t *testing.T) {
	besideLease(t, durations{Lease: 8 * time.Second, Renew: 4 * time.Second, Retry: short.Retry}, func(t *testing.T, w *world, by lockKind) {
		releases := w.startPod(by, func(p *plan) { p.Operator.ReleaseOnCancel, p.Linger = true, time.Second })
		releases.await("leading")
		keeps := w.startPod(by).awaitReady()
		releases.terminate()
		ended, began := releases.await("stopped leading").At, keeps.await("leading").At
		if exit := releases.awaitExit(); exit.Error != "" || began < ended {
			t.Errorf("the leader ends with %q, or its work after the next has begun", exit.Error)
		}

		withRelease := time.Duration(began - ended)
		last := w.startPod(by).awaitReady()
		at := keeps.terminate()
		if exit, after := keeps.awaitExit(), time.Duration(last.await("leading").At-at); exit.Error != "" || after < max(w.durations.Lease/2, 2*withRelease) {
			t.Errorf("without a release the leader ends with %q, and the next leads after %v; with one after %v", exit.Error, after, withRelease)
		}
	}, byBoth, byEither)
}

// The manager's own user has no rights, so the Lease and the event can only come from LeaderElectionConfig.
func TestOperatorUsesLeaderElectionConfigAndLabels(t *testing.T) {
	besideLease(t, short, func(t *testing.T, w *world, by lockKind) {
		w.startPod(by, through(kubeconfigAs(t, withoutRights)), func(p *plan) {
			p.Operator.ElectionKubeconfig, p.Operator.Labels = apiServer.Path, map[string]string{"release": "7"}
		}).await("leading")
		w.awaitEvent("became leader")
		var lease coordinationv1.Lease
		err := w.api.Get(t.Context(), client.ObjectKey{Namespace: w.namespace, Name: electionName}, &lease)
		if by == byRedis && !apierrors.IsNotFound(err) || by != byRedis && lease.Labels["release"] != "7" {
			t.Errorf("the Lease has the labels %v: %v", lease.Labels, err)
		}
	}, byBoth, byEither)
}

func TestOperatorWithoutRightsCanWorkAndSaysOnceThatItRecordsNoEvents(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1, short)
	p := w.startPod(byRedis, through(kubeconfigAs(t, withoutRights)))
	p.await("leading")
	time.Sleep(4 * short.Retry) // for the event, and for more checks than may fail
	wait.For(t, "the leader can work", func() bool { return !w.holder().Unable })
	if n := p.stopAndCount("events is forbidden"); n != 1 {
		t.Errorf("%d lines are about the missing right", n)
	}
}

func TestPriorityMovesTheLeaderOnlyWithoutTheLease(t *testing.T) {
	besideLease(t, short, func(t *testing.T, w *world, by lockKind) {
		first := w.startPod(by)
		epoch := first.epoch()
		preferred := w.startPod(by, func(p *plan) { p.Operator.Priority = 1 }).awaitReady()
		if by == byRedis { // and the metric keeps LeadershipLost silent
			preferred.awaitMetric(fmt.Sprintf(`redlock_leader_election_released_epoch{name="%s/%s"} %d`, w.namespace, electionName, epoch))
			w.awaitEvent("stopped leading")
			return
		}
		time.Sleep(2 * short.Lease)
		if first.has("cancelled") {
			t.Error("the leader has stepped down")
		}
		if n := preferred.stopAndCount("Ignoring Priority"); by == byBoth && n != 1 {
			t.Errorf("%d lines say that the priority is ignored", n)
		}
	}, byBoth)
}
