//go:build envtest

package envtest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	corev1apply "k8s.io/client-go/applyconfigurations/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/ndyakov/go-redlock/fenced"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

func isStale(err error) bool { return errors.Is(err, fenced.ErrStale) && apierrors.IsForbidden(err) }

func checkStale(t *testing.T, err error) {
	t.Helper()
	if !isStale(err) {
		t.Errorf("the error is %v, want ErrStale and Forbidden", err)
	}
}

// The successor writes before the former leader's read, or before any one of its later requests.
func TestEveryVerbOfAFormerLeaderIsRefused(t *testing.T) {
	withAndWithoutPolicy(t, func(t *testing.T, fence fenced.Fence, api client.Client, namespace string) {
		for i, v := range verbs {
			if v.is(findsNone | fails | isNotFenced) {
				continue
			}
			t.Run(v.name, func(t *testing.T) {
				requests := v.requests[0]
				if v.is(readsBack) { // That read comes after the write is stored.
					requests--
				}
				for pause := range 1 + requests {
					obj := v.object(namespace, fmt.Sprint("verb-", i, "-", pause))
					must.Succeed(t, fencing(fence, api).Create(inEpoch(t, 1), obj))
					successor, sent := &writing{fencing(fence, api), obj.DeepCopyObject().(client.Object), 3}, 0
					paused := tapped(api, func(*http.Request) {
						if sent++; sent == pause+1 {
							checkRefused(t, patchLabel(inEpoch(t, 3), successor), "")
						}
					})
					former := &writing{fencing(fence, paused), obj, 2}
					key := client.ObjectKeyFromObject(obj)
					must.Succeed(t, former.Get(t.Context(), key, obj))
					err := v.write(inEpoch(t, 2), former)
					if isOutdated := pause > 0 && v.is(hasVersion) && apierrors.IsConflict(err); !isOutdated && !isStale(err) {
						t.Errorf("overtaken before request %d: %v", pause, err)
					}
					if err := api.Get(t.Context(), key, obj); err != nil || obj.GetResourceVersion() != successor.obj.GetResourceVersion() {
						t.Errorf("overtaken before request %d, it has changed the object (%v)", pause, err)
					}
				}
			})
		}
	})
}

// Each term begins as soon as the term before it has written, and no term stops for its successor. A write stores a number that begins
// with its epoch, and a watch shows the order in which the server has stored them.
func TestRacingFormerLeadersNeverOverwriteASuccessor(t *testing.T) {
	const terms, writesEach, perEpoch = 4, 3, 1000
	racing := []string{"Update", "merge patch", "JSON patch", "Apply with force", "Apply by two field managers", "status Update", "status patch", "scale Update"}
	withAndWithoutPolicy(t, func(t *testing.T, fence fenced.Fence, api client.Client, namespace string) {
		d := newDeployment(t, api, namespace)
		must.Succeed(t, patchLabel(t.Context(), &writing{api, d, 0}))
		var writers sync.WaitGroup
		for epoch := 1; epoch <= terms; epoch++ {
			leader, hasWritten := fencing(fence, api), make(chan struct{}, len(racing)*writesEach)
			for i, name := range racing {
				writers.Go(func() {
					for j := range writesEach {
						w := &writing{leader, &appsv1.Deployment{}, int32(epoch*perEpoch + i*writesEach + j)}
						checkRefused(t, w.Get(t.Context(), client.ObjectKeyFromObject(d), w.obj), "")
						switch err := verbNamed(name).write(inEpoch(t, epoch), w); {
						case err == nil:
							hasWritten <- struct{}{}
						case !apierrors.IsConflict(err) && (!isStale(err) || epoch == terms):
							t.Errorf("%s in term %d: %v", name, epoch, err)
						}
					}
				})
			}
			if !wait.Until(wait.Timeout, func() bool { return len(hasWritten) > 0 }) {
				t.Errorf("term %d has not written", epoch)
			}
		}
		writers.Wait()

		highest, before := 0, numbersOf(d.(*appsv1.Deployment))
		for _, version := range versionsSince(t, api, d) {
			after := numbersOf(version)
			for field, n := range after {
				if n != before[field] && n/perEpoch < highest {
					t.Errorf("%s became %d after a write of term %d", field, n, highest)
				} else if n != before[field] {
					highest = n / perEpoch
				}
			}
			before = after
		}
		if highest != terms {
			t.Errorf("the last write is of term %d, want %d", highest, terms)
		}
	})
}

func numbersOf(d *appsv1.Deployment) map[string]int {
	numbers := map[string]int{"replicas": int(*d.Spec.Replicas), "status": int(d.Status.ObservedGeneration)}
	for key, value := range d.Labels {
		numbers[key] = must.Get(strconv.Atoi(value))
	}
	return numbers
}

// versionsSince returns all versions that the only Deployment of a namespace has had after d.
func versionsSince(t *testing.T, api client.Client, d client.Object) (versions []*appsv1.Deployment) {
	t.Helper()
	var last appsv1.Deployment
	must.Succeed(t, api.Get(t.Context(), client.ObjectKeyFromObject(d), &last))
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	since := &client.ListOptions{Namespace: d.GetNamespace(), Raw: &metav1.ListOptions{ResourceVersion: d.GetResourceVersion()}}
	events, err := must.Get(client.NewWithWatch(apiServer.Config, client.Options{})).Watch(ctx, &appsv1.DeploymentList{}, since)
	must.Succeed(t, err)
	defer events.Stop()
	for event := range events.ResultChan() {
		version, ok := event.Object.(*appsv1.Deployment)
		if !ok {
			break
		}
		if versions = append(versions, version); version.ResourceVersion == last.ResourceVersion {
			return versions
		}
	}
	t.Fatalf("the watch has ended after %d versions", len(versions))
	return nil
}

// The quick tests of package fenced, and its mutants, rely on the fake client for this.
func TestFakeClientComparesVersionsAsTheAPIServerDoes(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	server, namespace := newNamespace(t)
	const merge = `{"metadata":{"resourceVersion":"$VERSION"},"status":{"message":"a"}}`
	for name, write := range map[string]func(*writing) error{
		"update":        func(w *writing) error { return w.Update(ctx, w.obj) },
		"status-update": func(w *writing) error { return w.Status().Update(ctx, w.obj) },
		"merge":         func(w *writing) error { return w.Patch(ctx, w.obj, w.patch(types.MergePatchType, merge)) },
		"status-merge":  func(w *writing) error { return w.Status().Patch(ctx, w.obj, w.patch(types.MergePatchType, merge)) },
		"json": func(w *writing) error {
			return patchJSON(`{"op":"add","path":"/metadata/resourceVersion","value":"$VERSION"}`)(ctx, w)
		},
		"apply": func(w *writing) error {
			config := corev1apply.Pod(w.obj.GetName(), namespace).WithResourceVersion(w.obj.GetResourceVersion())
			return w.Apply(ctx, config, client.FieldOwner("test"))
		},
		"delete": func(w *writing) error {
			return w.Delete(ctx, w.obj, client.Preconditions{ResourceVersion: &w.obj.(*corev1.Pod).ResourceVersion})
		},
	} {
		outcomes := func(api client.Client) string {
			current := &writing{api, verb{subject: aPod}.object(namespace, name), 1}
			must.Succeed(t, api.Create(ctx, current.obj))
			outdated := &writing{api, current.copy(), 2}
			must.Succeed(t, updateLabel(ctx, current))
			return fmt.Sprint(apierrors.ReasonForError(write(outdated)), ", then ", write(current))
		}
		if want, got := outcomes(server), outcomes(fake.NewClientBuilder().Build()); got != want {
			t.Errorf("%s: the fake client answers %q, and the API server %q", name, got, want)
		}
	}
}
