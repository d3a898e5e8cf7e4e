//go:build envtest

package envtest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	corev1apply "k8s.io/client-go/applyconfigurations/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ndyakov/go-redlock/fenced"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

const (
	deployDir    = "../../examples/controller/deploy/"
	managedLabel = "redlock.example/managed"
)

// installFence installs the policy, and waits until the API server enforces it.
func installFence(t *testing.T, api client.Client, namespace string) {
	t.Helper()
	install(t, api, fenced.Fence{}, fencedObject(namespace, "probe", "no epoch"))
}

// install waits until the API server refuses the object bad.
func install(t *testing.T, api client.Client, fence fenced.Fence, bad client.Object) {
	t.Helper()
	if err := fence.Install(t.Context(), api); err != nil {
		t.Fatal(err)
	}
	wait.For(t, "the policy is in force", func() bool {
		return apierrors.IsForbidden(api.Create(t.Context(), bad.DeepCopyObject().(client.Object), client.DryRunAll))
	})
}

func fencedObject(namespace, name, epoch string) *corev1.ConfigMap {
	cm := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name, Labels: map[string]string{managedLabel: "true"}}}
	setEpoch(cm, epoch)
	return cm
}

func setEpoch(cm *corev1.ConfigMap, epoch string) {
	cm.Annotations = nil
	if epoch != "" {
		cm.Annotations = map[string]string{fenced.DefaultAnnotation: epoch}
	}
}

// writes are the ways to change or remove the epoch of an object.
var writes = map[string]func(context.Context, client.Client, *corev1.ConfigMap, string) error{
	"update": func(ctx context.Context, api client.Client, cm *corev1.ConfigMap, epoch string) error {
		setEpoch(cm, epoch)
		return api.Update(ctx, cm)
	},
	"patch": func(ctx context.Context, api client.Client, cm *corev1.ConfigMap, epoch string) error {
		value := fmt.Sprintf("%q", epoch)
		if epoch == "" {
			value = "null"
		}
		patch := fmt.Sprintf(`{"metadata":{"annotations":{%q:%s}}}`, fenced.DefaultAnnotation, value)
		return api.Patch(ctx, cm, client.RawPatch(types.MergePatchType, []byte(patch)))
	},
	"apply": func(ctx context.Context, api client.Client, cm *corev1.ConfigMap, epoch string) error {
		c := corev1apply.ConfigMap(cm.Name, cm.Namespace).WithLabels(cm.Labels)
		if epoch != "" {
			c.WithAnnotations(map[string]string{fenced.DefaultAnnotation: epoch})
		}
		return api.Apply(ctx, c, client.FieldOwner("test"), client.ForceOwnership)
	},
}

const (
	maxInt64  = "9223372036854775807"
	maxUint64 = "18446744073709551615"
)

func TestFenceComparesEpochs(t *testing.T) {
	t.Parallel()
	api, namespace := newNamespace(t)
	installFence(t, api, namespace)
	for i, c := range []struct {
		stored, written string
		refused         string // part of the error, "" for none
	}{
		{"", "", ""},
		{"", "1", ""},
		{"1", "2", ""},
		{"2", "2", ""},
		{"9", "10", ""},
		{maxInt64, maxInt64, ""},
		{maxInt64, "9223372036854775808", "not an epoch"},
		{"", "9999999999999999999", "not an epoch"},
		{"", maxUint64, "not an epoch"},
		{"2", "1", "epoch 1 is stale: epoch 2 has written"},
		{"10", "9", "epoch 9 is stale: epoch 10 has written"},
		{maxInt64, "9223372036854775806", "is stale"},
		{"2", "", ""},
		{"2", "0", "not an epoch"},
		{"2", "x", "not an epoch"},
		{"2", "-3", "not an epoch"},
		{"2", "+3", "not an epoch"},
		{"2", "3.0", "not an epoch"},
		{"2", "03", "not an epoch"},
		{"2", "3 ", "not an epoch"},
		{"2", "3\n", "not an epoch"},
		{"2", "18446744073709551616", "not an epoch"},
		{"2", "99999999999999999999", "not an epoch"},
		{"2", "100000000000000000000", "not an epoch"},
		{"", "x", "not an epoch"},
	} {
		for name, write := range writes {
			t.Run(fmt.Sprintf("%s %q to %q", name, c.stored, c.written), func(t *testing.T) {
				cm := fencedObject(namespace, fmt.Sprintf("%s-%d", name, i), c.stored)
				create := func() error { return api.Create(t.Context(), cm) }
				if name == "apply" { // removes what it has applied itself
					create = func() error { return write(t.Context(), api, cm, c.stored) }
				}
				if err := create(); err != nil {
					t.Fatal(err)
				}
				checkRefused(t, write(t.Context(), api, cm, c.written), c.refused)
				want := c.written
				if c.refused != "" {
					want = c.stored
				}
				checkEpoch(t, api, cm, want)
			})
		}
	}
}

// checkRefused checks that err is the policy's, with this reason, or nil if reason is empty.
func checkRefused(t *testing.T, err error, reason string) {
	t.Helper()
	if reason == "" && err != nil || reason != "" && (!apierrors.IsForbidden(err) || !strings.Contains(err.Error(), reason)) {
		t.Errorf("the error is %v, want one that is Forbidden for %q", err, reason)
	}
}

func checkEpoch(t *testing.T, api client.Client, cm *corev1.ConfigMap, want string) {
	t.Helper()
	var stored corev1.ConfigMap
	if err := api.Get(t.Context(), client.ObjectKeyFromObject(cm), &stored); err != nil {
		t.Fatal(err)
	}
	if got := stored.Annotations[fenced.DefaultAnnotation]; got != want {
		t.Errorf("the object has epoch %q, want %q", got, want)
	}
}

// A restore brings along the record of its epoch. A late write of an earlier version changes the epoch and leaves the records.
func TestFenceAcceptsALowerEpochOnlyWithItsRecord(t *testing.T) {
	t.Parallel()
	api, namespace := newNamespace(t)
	installFence(t, api, namespace)
	for i, c := range []struct{ records, refused string }{
		{`{"ns/a":"5"}`, ""},
		{`{"ns/a":"5","ns/b":"2"}`, ""},
		{`{"ns/a":"57"}`, "is stale"},
		{`{"ns/a":"5*","ns/b":"2"}`, "is stale"},
		{`{"other-ns/a":"5"}`, "is stale"},
		{`{}`, "is stale"},
	} {
		cm := fencedObject(namespace, fmt.Sprint("cm-", i), "57")
		checkRefused(t, api.Create(t.Context(), cm), "")
		setEpoch(cm, "5")
		cm.Annotations[fenced.DefaultAnnotation+"-of"] = "ns/a"
		cm.Annotations[fenced.DefaultAnnotation+"-by"] = c.records
		checkRefused(t, api.Update(t.Context(), cm), c.refused)
	}
}

func TestFenceRefusesACreationWithoutANumber(t *testing.T) {
	t.Parallel()
	api, namespace := newNamespace(t)
	installFence(t, api, namespace)
	checkRefused(t, api.Create(t.Context(), fencedObject(namespace, "a", "x")), "not an epoch")
	checkRefused(t, api.Create(t.Context(), fencedObject(namespace, "b", "")), "")
	checkRefused(t, api.Create(t.Context(), fencedObject(namespace, "c", "3")), "")
}

// The leaders of two elections write the same object, each with its own annotation.
func TestFencesOfTwoElectionsAreIndependent(t *testing.T) {
	t.Parallel()
	api, namespace := newNamespace(t)
	installFence(t, api, namespace)
	const another = "another.redlock.example/epoch"
	bad := fencedObject(namespace, "probe", "")
	bad.Annotations = map[string]string{another: "no epoch"}
	install(t, api, fenced.Fence{Annotation: another, Resources: []schema.GroupResource{{Resource: "configmaps"}}}, bad)

	cm := fencedObject(namespace, "cm", "7")
	cm.Annotations[another] = "2"
	checkRefused(t, api.Create(t.Context(), cm), "")
	set := func(annotation, epoch string) error {
		patch := fmt.Sprintf(`{"metadata":{"annotations":{%q:%q}}}`, annotation, epoch)
		return api.Patch(t.Context(), cm.DeepCopy(), client.RawPatch(types.MergePatchType, []byte(patch)))
	}
	checkRefused(t, set(another, "3"), "")
	checkRefused(t, set(another, "2"), "epoch 2 is stale: epoch 3 has written")
	checkRefused(t, set(fenced.DefaultAnnotation, "6"), "epoch 6 is stale: epoch 7 has written")
	checkRefused(t, set(fenced.DefaultAnnotation, "7"), "")

	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "s", Annotations: bad.Annotations}}
	checkRefused(t, api.Create(t.Context(), secret), "") // not one of the resources
}

// Redis has lost its counter, but the objects have the highest epoch.
func TestFloorIsTheHighestEpochOfObjects(t *testing.T) {
	t.Parallel()
	api, namespace := newNamespace(t)
	floor := fenced.Fence{}.Floor(api, &corev1.ConfigMapList{}, client.InNamespace(namespace), client.HasLabels{managedLabel})
	check := func(want uint64) {
		t.Helper()
		if got, err := floor(t.Context()); got != want || err != nil {
			t.Errorf("the floor is %d (%v), want %d", got, err, want)
		}
	}
	check(0)
	for name, epoch := range map[string]string{"a": "7", "b": "12", "c": "", "d": "9", "e": "9223372036854775806", "unlabelled": "13"} {
		cm := fencedObject(namespace, name, epoch)
		if name == "unlabelled" {
			cm.Labels = nil
		}
		if err := api.Create(t.Context(), cm); err != nil {
			t.Fatal(err)
		}
	}
	check(12)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := floor(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("the floor that cannot be read: %v", err)
	}
}

// Changes with kubectl keep the annotation.
func TestFenceLetsOtherFieldsBeWritten(t *testing.T) {
	t.Parallel()
	api, namespace := newNamespace(t)
	installFence(t, api, namespace)
	cm := fencedObject(namespace, "cm", "5")
	checkRefused(t, api.Create(t.Context(), cm), "")
	for _, patch := range []string{`{"data":{"a":"b"}}`, `{"metadata":{"labels":{"a":"b"}}}`, `{"metadata":{"finalizers":["example.com/a"]}}`,
		`{"metadata":{"annotations":{"a":"b"}}}`, `{"metadata":{"finalizers":null}}`} {
		checkRefused(t, api.Patch(t.Context(), cm, client.RawPatch(types.MergePatchType, []byte(patch))), "")
	}
	c := corev1apply.ConfigMap(cm.Name, cm.Namespace).WithData(map[string]string{"c": "d"})
	checkRefused(t, api.Apply(t.Context(), c, client.FieldOwner("kubectl")), "")
	checkEpoch(t, api, cm, "5")
	checkRefused(t, api.Delete(t.Context(), cm), "") // only a fenced client is refused
}
