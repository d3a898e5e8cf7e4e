//go:build envtest

package envtest

import (
	"context"
	"errors"
	"maps"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	corev1apply "k8s.io/client-go/applyconfigurations/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ndyakov/go-redlock/fenced"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

// during returns a client for the term with this epoch, 0 for no term.
func during(t *testing.T, api client.Client, epoch uint64) *fenced.Client {
	t.Helper()
	c, err := fenced.Fence{}.Client(api, func(context.Context) (uint64, bool) { return epoch, true })
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// meddler counts the patches that it sends, and calls after when each is done.
type meddler struct {
	client.Client
	patches int
	after   func()
}

func (m *meddler) Patch(ctx context.Context, obj client.Object, patch client.Patch, opts ...client.PatchOption) error {
	m.patches++
	err := m.Client.Patch(ctx, obj, patch, opts...)
	if m.after != nil {
		m.after()
	}
	return err
}

// Every write is stamped. Without a term nothing is sent.
func TestFencedClient(t *testing.T) {
	t.Parallel()
	api, namespace := newNamespace(t)
	installFence(t, api, namespace)
	ctx := t.Context()
	cm := fencedObject(namespace, "cm", "")
	applied := func() *corev1apply.ConfigMapApplyConfiguration {
		return corev1apply.ConfigMap(cm.Name, cm.Namespace).WithData(map[string]string{"applied": "yes"})
	}
	must.Succeed(t, during(t, api, 1).Create(ctx, cm))
	checkEpoch(t, api, cm, "1")
	must.Succeed(t, during(t, api, 2).Update(ctx, cm))
	checkEpoch(t, api, cm, "2")
	before := cm.DeepCopy()
	cm.Data = map[string]string{"patched": "yes"}
	must.Succeed(t, during(t, api, 3).Patch(ctx, cm, client.MergeFrom(before)))
	checkEpoch(t, api, cm, "3")
	before = cm.DeepCopy()
	cm.Data["patched"] = "again"
	must.Succeed(t, during(t, api, 4).Patch(ctx, cm, client.StrategicMergeFrom(before)))
	checkEpoch(t, api, cm, "4")
	a := applied()
	must.Succeed(t, during(t, api, 5).Apply(ctx, a, client.FieldOwner("test"), client.ForceOwnership))
	checkEpoch(t, api, cm, "5")
	plain := applied() // controller-runtime v0.23.0 itself leaves no answer in it
	must.Succeed(t, api.Apply(ctx, plain, client.FieldOwner("plain"), client.DryRunAll))
	if (a.ResourceVersion == nil) != (plain.ResourceVersion == nil) || !maps.Equal(a.Data, plain.Data) {
		t.Errorf("Apply left no answer of the server's in what was applied: %v", a)
	}

	idle := during(t, api, 0)
	empty := client.RawPatch(types.MergePatchType, []byte(`{}`))
	for name, err := range map[string]error{
		"Create":        idle.Create(ctx, fencedObject(namespace, "another", "")),
		"Update":        idle.Update(ctx, cm),
		"Patch":         idle.Patch(ctx, cm, empty),
		"Apply":         idle.Apply(ctx, applied(), client.FieldOwner("test")),
		"Delete":        idle.Delete(ctx, cm),
		"status Update": idle.Status().Update(ctx, cm),
		"status Patch":  idle.Status().Patch(ctx, cm, empty),
		"status Apply":  idle.Status().Apply(ctx, applied()),
	} {
		if !errors.Is(err, fenced.ErrNotLeading) {
			t.Errorf("%s without a term: %v", name, err)
		}
	}
	checkEpoch(t, api, cm, "5")

	leader := during(t, api, 6)
	must.Succeed(t, leader.Delete(ctx, cm))
	if err := api.Get(ctx, client.ObjectKeyFromObject(cm), cm); !apierrors.IsNotFound(err) {
		t.Errorf("after Delete: %v", err)
	}
	if err := leader.Delete(ctx, cm); !apierrors.IsNotFound(err) {
		t.Errorf("Delete of what is gone: %v", err)
	}
}

// A former leader that has not observed the new one is refused, whatever it has read, and with every kind of write.
func TestFencedClientOfAStaleLeader(t *testing.T) {
	t.Parallel()
	api, namespace := newNamespace(t)
	installFence(t, api, namespace)
	ctx := t.Context()
	old, current := during(t, api, 1), during(t, api, 2)
	cm := fencedObject(namespace, "cm", "")
	if err := old.Create(ctx, cm); err != nil {
		t.Fatal(err)
	}
	read := cm.DeepCopy() // by the old one, in its own term
	if err := current.Update(ctx, cm); err != nil {
		t.Fatal(err)
	}
	const stale = "epoch 1 is stale: epoch 2 has written"

	// A merge patch has no resourceVersion, and contains the epoch although the passed object already has it.
	patched := read.DeepCopy()
	patched.Data = map[string]string{"by": "the old one"}
	checkRefused(t, old.Patch(ctx, patched, client.MergeFrom(read)), stale)
	checkRefused(t, old.Apply(ctx, corev1apply.ConfigMap(cm.Name, namespace), client.FieldOwner("old"), client.ForceOwnership), stale)

	// An update without a resourceVersion applies to any stored version.
	blind := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: cm.Name, Labels: cm.Labels}}
	checkRefused(t, old.Update(ctx, blind), stale)

	// After a new read the client returns the error without a request.
	fresh := cm.DeepCopy()
	if err := old.Get(ctx, client.ObjectKeyFromObject(cm), fresh); err != nil {
		t.Fatal(err)
	}
	if err := old.Update(ctx, fresh); !errors.Is(err, fenced.ErrStale) {
		t.Errorf("an update of an object with a higher epoch: %v", err)
	}
	if fresh.Annotations[fenced.DefaultAnnotation] != "2" {
		t.Errorf("the refused object has %v", fresh.Annotations)
	}

	checkRefused(t, old.Delete(ctx, read.DeepCopy()), stale) // read in its own term: it has epoch 1
	checkRefused(t, old.Delete(ctx, blind), stale)
	checkEpoch(t, api, cm, "2")
	if err := current.Update(ctx, cm); err != nil {
		t.Errorf("the current leader's next write: %v", err)
	}
}

// A leader is paused between the stamp and the deletion, and another one writes in between.
func TestFencedDeleteFailsIfALaterLeaderWritesInBetween(t *testing.T) {
	t.Parallel()
	api, namespace := newNamespace(t)
	installFence(t, api, namespace)
	cm := fencedObject(namespace, "cm", "")
	if err := api.Create(t.Context(), cm); err != nil {
		t.Fatal(err)
	}
	paused := &meddler{Client: api}
	paused.after = func() {
		paused.after = nil
		if err := during(t, api, 2).Update(t.Context(), cm.DeepCopy()); !apierrors.IsConflict(err) {
			t.Errorf("an update of what was stamped since: %v", err)
		}
		blind := fencedObject(namespace, "cm", "")
		if err := during(t, api, 2).Update(t.Context(), blind); err != nil {
			t.Error(err)
		}
	}
	checkRefused(t, during(t, paused, 1).Delete(t.Context(), fencedObject(namespace, "cm", "")), "epoch 1 is stale: epoch 2 has written")
	checkEpoch(t, api, cm, "2")
}

// Writes of others without epochs do not fail a deletion, unless the caller requires a version.
func TestFencedDeleteChecksPreconditions(t *testing.T) {
	t.Parallel()
	api, namespace := newNamespace(t)
	installFence(t, api, namespace)
	ctx, leader := t.Context(), &meddler{Client: api}
	cm := fencedObject(namespace, "cm", "")
	if err := during(t, leader, 3).Create(ctx, cm); err != nil {
		t.Fatal(err)
	}
	read := cm.DeepCopy()
	touch := func() {
		t.Helper()
		cm.Data = map[string]string{"at": cm.ResourceVersion}
		if err := api.Update(ctx, cm); err != nil {
			t.Fatal(err)
		}
	}
	touch()
	version, uid := read.ResourceVersion, types.UID("another")
	if err := during(t, leader, 3).Delete(ctx, read, client.Preconditions{ResourceVersion: &version}); !apierrors.IsConflict(err) {
		t.Errorf("Delete of an old version: %v", err)
	}
	if err := during(t, leader, 3).Delete(ctx, read, client.Preconditions{UID: &uid}); !apierrors.IsConflict(err) {
		t.Errorf("Delete of another object of the name: %v", err)
	}
	if err := during(t, leader, 4).Delete(ctx, read, client.DryRunAll); err != nil {
		t.Errorf("a dry run: %v", err)
	}
	checkEpoch(t, api, cm, "3")
	if err := during(t, leader, 4).Delete(ctx, read); err != nil {
		t.Errorf("Delete of what somebody else has changed since: %v", err)
	}

	again := fencedObject(namespace, "again", "")
	if err := during(t, leader, 4).Create(ctx, again); err != nil {
		t.Fatal(err)
	}
	leader.patches = 0
	if err := during(t, leader, 4).Delete(ctx, again); err != nil || leader.patches != 0 {
		t.Errorf("Delete of an object with the epoch: %v, after %d patches", err, leader.patches)
	}
}
