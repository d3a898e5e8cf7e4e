//go:build envtest

package baddays

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/ndyakov/go-redlock/internal/testkit/apiserver"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// incident happens to kube-apiserver or etcd itself. All rows with the same incident share one control plane.
type incident struct {
	happen func(*controlPlane) error // It returns when the incident is over.

	// An incident with addPeers meets those peers of the shared server. Any other incident has its own server and etcd.
	addPeers func(*testing.T, *controlPlane)
}

// All incidents begin together. They end at different times, because a server that starts needs the CPU.
var (
	killedFor20s = killedFor(20 * time.Second)
	killedFor45s = killedFor(45 * time.Second)
	killedFor90s = killedFor(90 * time.Second)
	etcdIsFull   = &incident{happen: (*controlPlane).fillEtcd}
	etcdRestored = &incident{happen: (*controlPlane).restoreEtcd}
)

func killedFor(d time.Duration) *incident {
	return &incident{happen: func(p *controlPlane) error {
		if err := p.Kill(); err != nil {
			return err
		}
		p.pass(d)
		return p.Restart()
	}}
}

func (p *controlPlane) fillEtcd() error {
	p.pass(25 * time.Second)
	if err := p.RaiseNoSpace(); err != nil {
		return err
	}
	// A work queue retries after about 20 s, 41 s and 82 s, at any pace. The alarm ends just after one of these retries.
	p.pass(max(45*time.Second, 23*time.Second*(leaseDuration/time.Second)/(p.leaseDuration/time.Second)))
	return p.ClearNoSpace()
}

func (p *controlPlane) restoreEtcd() error {
	if err := p.Snapshot(p.dir); err != nil {
		return err
	}
	// The restored etcd must not catch up with the informers while the row lasts.
	if err := p.AdvanceRevision(1000); err != nil {
		return err
	}
	p.wait(leaseDuration)
	if err := p.Kill(); err != nil {
		return err
	}
	p.pass(15 * time.Second)
	if err := p.Restore(p.dir); err != nil {
		return err
	}
	return p.Restart()
}

// controlPlane is the kube-apiserver and etcd of one incident. Operators reach it without a gateway.
type controlPlane struct {
	*apiserver.Server
	pace
	kubeconfig string
	dir        string // It is for a snapshot or a certificate.

	peers            []*apiserver.Peer
	balancer, toEtcd *redistest.Proxy // Only a control plane with peers has them.

	begun     chan struct{}
	over      chan struct{} // It is closed when the fields below are set.
	from, end time.Time
	err       error
}

// newControlPlane gives the operators their rights by RBAC. Unlike system:masters, they can then be refused by a server that starts.
func (run run) newControlPlane(t *testing.T, i *incident) *controlPlane {
	const name = "operator"
	p := &controlPlane{
		Server: run.server, pace: run.pace, begun: make(chan struct{}), over: make(chan struct{}),
		kubeconfig: filepath.Join(t.TempDir(), "kubeconfig"), dir: t.TempDir(),
	}
	if i.addPeers == nil {
		p.Server = apiserver.StartFor(t)
	}
	user, err := p.AddUser(envtest.User{Name: name}, nil)
	must.Succeed(t, err)
	kubeconfig, err := user.KubeConfig()
	must.Succeed(t, err)
	must.Succeed(t, os.WriteFile(p.kubeconfig, kubeconfig, 0o600))
	api, err := kubernetes.NewForConfig(p.Config)
	must.Succeed(t, err)
	_, err = api.RbacV1().ClusterRoleBindings().Create(t.Context(), &rbacv1.ClusterRoleBinding{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Subjects:   []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: name}},
		RoleRef:    rbacv1.RoleRef{Kind: "ClusterRole", Name: "cluster-admin"},
	}, metav1.CreateOptions{})
	must.Succeed(t, client.IgnoreAlreadyExists(err))
	if i.addPeers != nil {
		p.balancer, p.kubeconfig = p.Proxy(t, p.kubeconfig)
		i.addPeers(t, p)
	}
	return p
}

// stop ends the incident's own kube-apiservers, because the next stage needs the CPU.
func (p *controlPlane) stop() {
	for _, peer := range p.peers {
		peer.Kill()
	}
	if len(p.peers) == 0 {
		_ = p.Kill() // A failed incident may have left nothing to kill.
	}
}

func (p *controlPlane) suffer(i *incident) {
	defer close(p.over)
	p.from = time.Now()
	close(p.begun)
	p.err = i.happen(p)
	p.end = time.Now()
}

func (p *controlPlane) isOverFor(d time.Duration) bool {
	select {
	case <-p.over:
		return time.Since(p.end) >= d
	default:
		return false
	}
}

func (c *cell) awaitSignal(what string, signal <-chan struct{}) {
	select {
	case <-signal:
	case <-time.After(2 * patience):
		c.t.Fatalf("%s does not come within %v", what, 2*patience)
	}
}

// awaitIncident waits until the row's incident is over.
func (c *cell) awaitIncident() (from, end time.Time) {
	c.awaitSignal("the end of the incident", c.plane.over)
	must.Succeed(c.t, c.plane.err)
	c.t.Logf("the incident lasted from %s to %s", c.plane.from.Format(clockFormat), c.plane.end.Format(clockFormat))
	return c.plane.from, c.plane.end
}
