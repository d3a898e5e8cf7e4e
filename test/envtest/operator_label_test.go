//go:build envtest

package envtest

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlockctrl"
)

// The managers run in this process, and read their Pod's name from its variables. So this test is not parallel.
func TestOperatorLabelsOnlyTheLeadersPod(t *testing.T) {
	for _, store := range []string{"Lease", "Redis", "OrLease"} {
		t.Run(store, func(t *testing.T) {
			p := newLabelledPods(t, store)
			p.create("killed", "first", "second")

			first := p.start("first")
			wait.For(t, "it leads without rights on pods", first.isElected)
			time.Sleep(time.Second) // for some retries
			p.allow(rbacv1.PolicyRule{APIGroups: []string{""}, Resources: []string{"pods"}, Verbs: []string{"list", "patch"}})
			p.awaitLabelled("first")
			if all, named := first.labelLines.Load(), first.rightsLines.Load(); all != 1 || named != 1 {
				t.Errorf("missing rights gave %d lines, of which %d name them", all, named)
			}
			p.checkLeaseDuration(3)

			first.stop()
			if slices.Contains(p.labelled(), "first") {
				t.Error("a leader that has stopped has the label")
			}
			second := p.start("second")
			p.awaitLabelled("second")

			p.create("follower")
			began := time.Now()
			follower := p.start("follower")
			p.awaitLabelled("second")
			if took := time.Since(began); took > 5*time.Second || follower.isElected() { // the leader's next check would remove it too
				t.Errorf("the follower has not removed its stale label by itself: it took %v", took)
			}
			second.stop()
			p.awaitLabelled("follower")
		})
	}
}

func TestOperatorLeavesAnotherValueOfItsLabelAlone(t *testing.T) {
	p := newLabelledPods(t, "Lease")
	p.allow(rbacv1.PolicyRule{APIGroups: []string{""}, Resources: []string{"pods"}, Verbs: []string{"list", "patch"}})
	p.create("killed")
	pod := p.newPod("leader", "other")
	p.add(pod)

	leader := p.start("leader")
	wait.For(t, "the leader says why it sets no label", func() bool { return leader.otherValueLines.Load() == 1 })
	leader.stop()
	if err := p.api.Get(t.Context(), client.ObjectKeyFromObject(pod), pod); err != nil {
		t.Fatal(err)
	}
	if value, labelled := pod.Labels[leaderLabel], p.labelled(); value != "other" || len(labelled) > 0 {
		t.Errorf("the leader's Pod has the value %q, and the Service selects %q", value, labelled)
	}
}

// labelledPods are the Pods of an operator without a kubelet.
type labelledPods struct {
	t         *testing.T
	api       client.Client
	namespace string
	config    redlockctrl.Config
}

const leaderLabel, labelUser = "example.com/leader-of", "labeller"

func newLabelledPods(t *testing.T, store string) *labelledPods {
	p := &labelledPods{t: t, config: redlockctrl.Config{Durable: true, OrLease: store != "Redis"}}
	p.api, p.namespace = newNamespace(t)
	if store != "Lease" {
		p.config.Redis = connect.Config{Addresses: []string{redistest.Start(t).Addr()}}
	}
	t.Setenv("POD_NAMESPACE", p.namespace)
	t.Setenv("REDLOCK_LABEL", leaderLabel)
	t.Setenv("REDLOCK_LEASE_DURATION", "3s")
	p.allow(rbacv1.PolicyRule{APIGroups: []string{coordinationv1.GroupName}, Resources: []string{"leases"}, Verbs: []string{"*"}})
	return p
}

func (p *labelledPods) allow(rule rbacv1.PolicyRule) {
	p.t.Helper()
	meta := metav1.ObjectMeta{Namespace: p.namespace, Name: rule.Resources[0]}
	p.add(&rbacv1.Role{ObjectMeta: meta, Rules: []rbacv1.PolicyRule{rule}})
	p.add(&rbacv1.RoleBinding{
		ObjectMeta: meta,
		RoleRef:    rbacv1.RoleRef{Kind: "Role", Name: meta.Name},
		Subjects:   []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: labelUser}},
	})
}

// create creates Pods with the label, as a leader leaves it when it is killed.
func (p *labelledPods) create(names ...string) {
	p.t.Helper()
	for _, name := range names {
		p.add(p.newPod(name, electionName))
	}
}

func (p *labelledPods) newPod(name, value string) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: p.namespace, Name: name, Labels: map[string]string{leaderLabel: value}},
		Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "manager", Image: "operator"}}},
	}
}

func (p *labelledPods) add(object client.Object) {
	p.t.Helper()
	if err := p.api.Create(p.t.Context(), object); err != nil {
		p.t.Fatal(err)
	}
}

func (p *labelledPods) labelled() (names []string) {
	p.t.Helper()
	var pods corev1.PodList
	if err := p.api.List(p.t.Context(), &pods, client.InNamespace(p.namespace), client.MatchingLabels{leaderLabel: electionName}); err != nil {
		p.t.Fatal(err)
	}
	for _, pod := range pods.Items {
		names = append(names, pod.Name)
	}
	return names
}

func (p *labelledPods) awaitLabelled(name string) {
	p.t.Helper()
	wait.For(p.t, "only "+name+" has the label", func() bool { return slices.Equal(p.labelled(), []string{name}) })
}

// checkLeaseDuration checks that the variable reaches a plain Lease.
func (p *labelledPods) checkLeaseDuration(seconds int32) {
	p.t.Helper()
	if len(p.config.Redis.Addresses) > 0 {
		return
	}
	var lease coordinationv1.Lease
	if err := p.api.Get(p.t.Context(), client.ObjectKey{Namespace: p.namespace, Name: electionName}, &lease); err != nil {
		p.t.Fatal(err)
	}
	if got := *lease.Spec.LeaseDurationSeconds; got != seconds {
		p.t.Errorf("the Lease lasts %ds, want %ds", got, seconds)
	}
}

type labellingManager struct {
	*redlockctrl.Manager
	stop                                     func()
	labelLines, rightsLines, otherValueLines atomic.Int32
}

func (p *labelledPods) start(pod string) *labellingManager {
	p.t.Helper()
	p.t.Setenv("POD_NAME", pod)
	m := new(labellingManager)
	cluster := rest.CopyConfig(apiServer.Config)
	cluster.Impersonate.UserName = labelUser
	var err error
	m.Manager, err = p.config.NewManager(cluster, manager.Options{
		LeaderElection: true, LeaderElectionID: electionName, LeaderElectionNamespace: p.namespace, LeaderElectionReleaseOnCancel: true,
		Metrics: metricsserver.Options{BindAddress: "0"}, Logger: funcr.New(m.count, funcr.Options{}),
	})
	if err != nil {
		p.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(p.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := m.Start(ctx); err != nil {
			p.t.Errorf("the manager of %s ends with %v", pod, err)
		}
	})
	m.stop = func() {
		cancel()
		running.Wait()
	}
	p.t.Cleanup(m.stop)
	return m
}

func (m *labellingManager) count(_, line string) {
	if strings.Contains(line, leaderLabel) {
		m.labelLines.Add(1)
	}
	if strings.Contains(line, "the verbs list and patch on the resource pods") {
		m.rightsLines.Add(1)
	}
	if strings.Contains(line, "with another value") {
		m.otherValueLines.Add(1)
	}
}

func (m *labellingManager) isElected() bool {
	select {
	case <-m.Elected():
		return true
	default:
		return false
	}
}
