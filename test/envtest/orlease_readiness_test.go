//go:build envtest

package envtest

import (
	"testing"
	"time"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// checkNotReady checks that p does not get ready, and that its log gives the reason.
func checkNotReady(t *testing.T, p pod, reason string) {
	t.Helper()
	p.await("warm")
	time.Sleep(3 * brisk.Retry)
	if p.isReady() {
		t.Errorf("%s is ready", p.id)
	}
	if p.stopAndCount("Not ready"); !hasLine(p.Log(), "Not ready", reason) {
		t.Errorf("%s does not say %q", p.id, reason)
	}
}

// withVerbs returns the kubeconfig of a user that has only these rights on leases.
func (w *world) withVerbs(user string, verbs ...string) string {
	w.t.Helper()
	meta := metav1.ObjectMeta{Namespace: w.namespace, Name: user}
	rule := rbacv1.PolicyRule{APIGroups: []string{"coordination.k8s.io"}, Resources: []string{"leases"}, Verbs: verbs}
	checkRefused(w.t, w.api.Create(w.t.Context(), &rbacv1.Role{ObjectMeta: meta, Rules: []rbacv1.PolicyRule{rule}}), "")
	checkRefused(w.t, w.api.Create(w.t.Context(), &rbacv1.RoleBinding{
		ObjectMeta: meta, RoleRef: rbacv1.RoleRef{Kind: "Role", Name: user}, Subjects: []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: user}},
	}), "")
	return kubeconfigAs(w.t, func(u *clientcmdapi.AuthInfo) { u.Impersonate = user })
}

// A rollout that has forgotten a right on leases must stop at its first Pod.
func TestReplicaWithoutRightsOnLeasesIsNotReady(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1, brisk)
	withoutUpdate := w.withVerbs("without-update", "get", "create")
	for _, by := range []lockKind{byBoth, byEither} {
		checkNotReady(t, w.startPod(by, through(kubeconfigAs(t, withoutRights))), "cannot get")
		checkNotReady(t, w.startPod(by, through(withoutUpdate)), "cannot update")
	}
	w.startPod(byEither, through(w.withVerbs("documented", "get", "create", "update"))).awaitReady()
}

func TestOrLeaseIsReadyAndLeadsWithoutRedis(t *testing.T) {
	t.Parallel()
	fullRedis := redistest.Start(t, redistest.WithArgs("--maxmemory", "1"))
	for _, addr := range []string{reservePort(t), fullRedis.Addr()} {
		w := newWorld(t, 1, endless)
		leader := w.startPod(byEither, onRedis(addr)).awaitReady()
		leader.await("leading")
		w.checkLeaseShows(leader)
		w.awaitMissing(leader, "redis", 1)
		if stated := w.statedDuration(); stated != endless.Lease {
			t.Errorf("the Lease states %v", stated)
		}
	}
}

func TestOrLeaseIsNotReadyIfRedisRefusesItsUser(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1, brisk)
	checkRefused(t, w.redis[0].Client().Do(t.Context(), "ACL", "SETUSER", "reader", "on", ">right", "~*", "+@read", "+@connection").Err(), "")
	checkNotReady(t, w.startPod(byEither, onRedis("redis://reader:wrong@"+w.redis[0].Addr())), "WRONGPASS")
	checkNotReady(t, w.startPod(byEither, onRedis("redis://reader:right@"+w.redis[0].Addr())), "NOPERM")
}
