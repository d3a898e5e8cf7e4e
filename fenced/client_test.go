package fenced

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"strings"
	"testing"
	"testing/synctest"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	corev1apply "k8s.io/client-go/applyconfigurations/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

// These tests rely on the fake client's comparison of versions. envtest.TestFakeClientComparesVersionsAsTheAPIServerDoes checks that.

func during(api client.Client, epoch uint64) *Client {
	return must.Get(Fence{HideStamps: true}.Client(api, func(context.Context) (uint64, bool) { return epoch, true }))
}

func newPod() *corev1.Pod {
	return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "pod"}}
}

func storedPod(t *testing.T, api client.Client) *corev1.Pod {
	t.Helper()
	pod := newPod()
	must.Succeed(t, api.Get(t.Context(), client.ObjectKeyFromObject(pod), pod))
	return pod
}

func mergeOf(text string) client.Patch { return client.RawPatch(types.MergePatchType, []byte(text)) }
func jsonOf(text string) client.Patch  { return client.RawPatch(types.JSONPatchType, []byte(text)) }

// podWrites require no version, so only the fence can refuse them.
var podWrites = map[string]func(context.Context, client.Client) error{
	"Update": func(ctx context.Context, c client.Client) error { return c.Update(ctx, newPod()) },
	"merge patch": func(ctx context.Context, c client.Client) error {
		return c.Patch(ctx, newPod(), mergeOf(`{"metadata":{"labels":{"a":"b"}}}`))
	},
	"JSON patch": func(ctx context.Context, c client.Client) error {
		return c.Patch(ctx, newPod(), jsonOf(`[{"op":"add","path":"/metadata/labels","value":{"a":"b"}}]`))
	},
	"Apply": func(ctx context.Context, c client.Client) error {
		return c.Apply(ctx, corev1apply.Pod("pod", "ns"), client.FieldOwner("test"), client.ForceOwnership)
	},
	"status Update": func(ctx context.Context, c client.Client) error { return c.Status().Update(ctx, newPod()) },
	"status patch": func(ctx context.Context, c client.Client) error {
		return c.Status().Patch(ctx, newPod(), mergeOf(`{"status":{"message":"a"}}`))
	},
	"Delete": func(ctx context.Context, c client.Client) error { return c.Delete(ctx, newPod()) },
}

// afterEachGet returns a client that calls meddle between a read and whatever follows it.
func afterEachGet(api client.WithWatch, meddle func()) client.Client {
	return interceptor.NewClient(api, interceptor.Funcs{
		Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error {
			defer meddle()
			return c.Get(ctx, key, obj, opts...)
		},
	})
}

func wantStale(t *testing.T, err error) {
	t.Helper()
	if !errors.Is(err, ErrStale) || !apierrors.IsForbidden(err) {
		t.Errorf("the error is %v, want ErrStale and Forbidden", err)
	}
}

func TestWriteRefusesTheFormerLeader(t *testing.T) {
	for name, write := range podWrites {
		t.Run(name, func(t *testing.T) {
			api, pod := fake.NewClientBuilder().Build(), newPod()
			if name == "Delete" {
				pod.Finalizers = []string{"example.com/keep"}
			}
			must.Succeed(t, during(api, 1).Create(t.Context(), pod))
			must.Succeed(t, write(t.Context(), during(api, 2)))
			written := storedPod(t, api)
			wantStale(t, write(t.Context(), during(api, 1)))
			if storedPod(t, api).ResourceVersion != written.ResourceVersion {
				t.Error("the former leader has changed the object")
			}
		})
	}
}

func TestWriteFailsIfTheSuccessorOvertakesIt(t *testing.T) {
	for name, write := range podWrites {
		t.Run(name, func(t *testing.T) {
			api := fake.NewClientBuilder().Build()
			must.Succeed(t, during(api, 1).Create(t.Context(), newPod()))
			var written *corev1.Pod
			paused := afterEachGet(api, func() {
				if written == nil {
					must.Succeed(t, during(api, 2).Update(t.Context(), newPod()))
					written = storedPod(t, api)
				}
			})
			wantStale(t, write(t.Context(), during(paused, 1)))
			if storedPod(t, api).ResourceVersion != written.ResourceVersion {
				t.Error("the former leader has changed the object")
			}
		})
	}
}

func TestApplyThatWouldCreateFailsIfTheSuccessorCreatesFirst(t *testing.T) {
	api := fake.NewClientBuilder().Build()
	paused := afterEachGet(api, func() { must.Succeed(t, client.IgnoreAlreadyExists(during(api, 2).Create(t.Context(), newPod()))) })
	wantStale(t, podWrites["Apply"](t.Context(), during(paused, 1)))
}

func TestDryRunDoesNotCountAsAStamp(t *testing.T) {
	pod := newPod()
	pod.UID = "uid"
	api := fake.NewClientBuilder().Build()
	must.Succeed(t, during(api, 1).Create(t.Context(), pod))
	successor := during(api, 2)
	must.Succeed(t, successor.Update(t.Context(), pod, client.DryRunAll))
	must.Succeed(t, successor.Status().Update(t.Context(), pod))
	wantStale(t, during(api, 1).Delete(t.Context(), newPod()))
}

var ofDeployment = []metav1.OwnerReference{*metav1.NewControllerRef(&appsv1.Deployment{}, appsv1.SchemeGroupVersion.WithKind("Deployment"))}

func TestOtherObjectsWithTheMarkOfAReplicaSetAreFenced(t *testing.T) {
	for _, obj := range []client.Object{&appsv1.ReplicaSet{}, &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{OwnerReferences: ofDeployment}}} {
		obj.SetName("marked")
		obj.SetAnnotations(map[string]string{"deployment.kubernetes.io/desired-replicas": "1"})
		api := fake.NewClientBuilder().WithObjects(obj).Build()
		must.Succeed(t, during(api, 3).Update(t.Context(), obj))
		wantStale(t, during(api, 2).Update(t.Context(), obj))
	}
}

// The Deployment controller would undo a higher stamp, and each of its writes would make the operator write again.
func TestReplicaSetOfADeploymentKeepsItsStamp(t *testing.T) {
	api := fake.NewClientBuilder().Build()
	annotations := stampOf("2", "", `{"":"2"}`)
	annotations["deployment.kubernetes.io/desired-replicas"] = "1"
	set := &appsv1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "set", UID: "uid", Annotations: maps.Clone(annotations)}}
	set.OwnerReferences = ofDeployment
	must.Succeed(t, api.Create(t.Context(), set))
	leader := during(api, 3)
	must.Succeed(t, leader.Update(t.Context(), set)) // This write reads the stamp, and the next one remembers it.
	must.Succeed(t, leader.Update(t.Context(), set))
	wantStale(t, during(api, 1).Update(t.Context(), set))
	if err := api.Get(t.Context(), client.ObjectKeyFromObject(set), set); err != nil || !maps.Equal(set.Annotations, annotations) {
		t.Errorf("the annotations are %v (%v), want %v", set.Annotations, err, annotations)
	}
}

func TestWriteThatIsAlwaysOvertakenEndsWithAConflict(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api, reads := fake.NewClientBuilder().WithObjects(newPod()).Build(), 0
		busy := afterEachGet(api, func() {
			reads++
			must.Succeed(t, api.Update(t.Context(), newPod()))
		})
		if err := during(busy, 1).Delete(t.Context(), newPod()); !apierrors.IsConflict(err) || reads != maxAttempts {
			t.Errorf("after %d reads: %v, want a conflict after %d", reads, err, maxAttempts)
		}
	})
}

func TestJSONPatchKeepsTheStampWhateverItsStepsDo(t *testing.T) {
	for steps, want := range map[string]map[string]string{
		`{"op":"remove","path":"/metadata/annotations"}`:                                       {},
		`{"op":"replace","path":"/metadata/annotations","value":null}`:                         {},
		`{"op":"add","path":"/metadata/annotations","value":{"c":"d"}}`:                        {"c": "d"},
		`{"Op":"add","Path":"/metadata/annotations","Value":{"c":"d"}}`:                        {"c": "d"},
		`{"op":"test","path":"/metadata/annotations","value":{"a":"b"}}`:                       {"a": "b"},
		`{"op":"remove","path":"/metadata/annotations/redlock.ndyakov.github.io~1epoch"}`:      {"a": "b"},
		`{"op":"move","from":"/metadata/annotations","path":"/spec/nodeSelector"}`:             {},
		`{"op":"replace","path":"/metadata","value":{"namespace":"ns","name":"pod"}}`:          {},
		`{"op":"copy","from":"/metadata/annotations/a","path":"/metadata/annotations/copied"}`: {"a": "b", "copied": "b"},
	} {
		for _, epoch := range []uint64{1, 2} {
			api, pod := fake.NewClientBuilder().Build(), newPod()
			pod.Annotations = map[string]string{"a": "b"}
			must.Succeed(t, during(api, 1).Create(t.Context(), pod))
			err := during(api, epoch).Patch(t.Context(), pod, jsonOf("["+steps+"]"))
			stamped := storedPod(t, api).Annotations[DefaultAnnotation]
			if err != nil || !maps.Equal(pod.Annotations, want) || stamped != fmt.Sprint(epoch) {
				t.Errorf("%s in term %d: %v with epoch %q (%v), want %v", steps, epoch, pod.Annotations, stamped, err, want)
			}
		}
	}
}

func TestPatchKeepsLargeNumbers(t *testing.T) {
	api, pod := fake.NewClientBuilder().WithObjects(newPod()).Build(), newPod()
	must.Succeed(t, during(api, 1).Patch(t.Context(), pod, mergeOf(`{"spec":{"activeDeadlineSeconds":9007199254740993}}`)))
	if got := *pod.Spec.ActiveDeadlineSeconds; got != 9007199254740993 {
		t.Errorf("the number is %d", got)
	}
}

func TestBadWriteIsReportedWithItsCause(t *testing.T) {
	ctx, api := t.Context(), fake.NewClientBuilder().WithObjects(newPod()).Build()
	c := during(api, 1)
	for want, err := range map[string]error{
		"not a valid application/merge-patch+json": c.Patch(ctx, newPod(), mergeOf(`[]`)),
		"its field annotations":                    c.Patch(ctx, newPod(), mergeOf(`{"metadata":{"annotations":7}}`)),
		"not a valid application/json-patch+json":  c.Patch(ctx, newPod(), jsonOf(`{}`)),
		`has type "text/plain"`:                    c.Patch(ctx, newPod(), client.RawPatch("text/plain", nil)),
		`the subresource "exec"`:                   c.SubResource("exec").Create(ctx, newPod(), newPod()),
		"returns 18446744073709551615":             during(api, math.MaxUint64).Update(ctx, newPod()),
		"not leading":                              during(api, 0).DeleteAllOf(ctx, newPod(), client.InNamespace("ns")),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the error is %v, want %s", err, want)
		}
	}
}

func TestStampsAreVisibleUnlessTheyAreHidden(t *testing.T) {
	api := fake.NewClientBuilder().Build()
	showing := must.Get(Fence{}.Client(api, func(context.Context) (uint64, bool) { return 7, true }))
	must.Succeed(t, showing.Create(t.Context(), newPod()))
	for c, want := range map[*Client]int{showing: 3, showing.HidingStamps(): 0, during(api, 7): 0} {
		var list corev1.PodList
		must.Succeed(t, c.List(t.Context(), &list))
		if got, listed := storedPod(t, c).Annotations, list.Items[0].Annotations; len(got) != want || len(listed) != want {
			t.Errorf("Get returns %v and List %v, want %d annotations", got, listed, want)
		}
		if floor, err := (Fence{}).Floor(client.WithFieldOwner(c, "test"), &list)(t.Context()); floor != 7 || err != nil {
			t.Errorf("the floor is %d (%v), want 7", floor, err)
		}
	}
}
