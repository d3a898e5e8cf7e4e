//go:build envtest

package envtest

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	appsv1apply "k8s.io/client-go/applyconfigurations/apps/v1"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// These tests read while a cache has the stamp of a write, but not yet the write.

type wrapper func(client.Client) client.Client

// plainAndFenced runs test with the fenced client, and with the plain one as the control.
func plainAndFenced(t *testing.T, test func(*testing.T, wrapper)) {
	t.Run("plain", func(t *testing.T) {
		test(t, func(c client.Client) client.Client { return c })
	})
	t.Run("fenced", func(t *testing.T) {
		test(t, func(c client.Client) client.Client { return fencing(withoutPolicy, c) })
	})
}

type typedWidget struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Status            struct {
		Phase string `json:"phase,omitempty"`
	} `json:"status"`
}

func (w *typedWidget) DeepCopyObject() runtime.Object {
	return &typedWidget{w.TypeMeta, *w.DeepCopy(), w.Status}
}

type typedWidgetList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata"`
	Items           []typedWidget `json:"items"`
}

func (l *typedWidgetList) DeepCopyObject() runtime.Object {
	copied := &typedWidgetList{TypeMeta: l.TypeMeta, ListMeta: *l.DeepCopy()}
	for _, item := range l.Items {
		copied.Items = append(copied.Items, *item.DeepCopyObject().(*typedWidget))
	}
	return copied
}

// privateWidget has an unexported field.
type privateWidget struct {
	typedWidget `json:",inline"`
	note        string
}

func (w *privateWidget) DeepCopyObject() runtime.Object {
	return &privateWidget{*w.typedWidget.DeepCopyObject().(*typedWidget), w.note}
}

// newWidgetNamespace returns an empty namespace, and a client with this Go type for Widgets.
func newWidgetNamespace(t *testing.T, goType client.Object) (client.Client, string) {
	api, namespace := newNamespace(t)
	must.Succeed(t, api.Delete(t.Context(), newWidget(t, api, namespace)))
	scheme, version := runtime.NewScheme(), schema.GroupVersion{Group: "redlock.example", Version: "v1"}
	scheme.AddKnownTypeWithName(version.WithKind("Widget"), goType)
	scheme.AddKnownTypeWithName(version.WithKind("WidgetList"), &typedWidgetList{})
	metav1.AddToGroupVersion(scheme, version)
	options := client.Options{Scheme: scheme, Mapper: api.RESTMapper()}
	return must.Get(client.New(apiServer.Config, options)), namespace
}

// readingFrom returns the options of a client like api that has a cache.
func readingFrom(cached client.Reader, api client.Client) client.Options {
	reads := &client.CacheOptions{Reader: cached, Unstructured: true}
	return client.Options{Scheme: api.Scheme(), Mapper: api.RESTMapper(), Cache: reads}
}

func TestEachClaimByAnIndexTakesAFreeResource(t *testing.T) {
	t.Parallel()
	plainAndFenced(t, func(t *testing.T, wrap wrapper) {
		const total = 100
		ctx := inEpoch(t, 1)
		api, namespace := newWidgetNamespace(t, &typedWidget{})
		for i := range total {
			name := metav1.ObjectMeta{Namespace: namespace, Name: fmt.Sprint("w-", i)}
			must.Succeed(t, api.Create(ctx, &typedWidget{ObjectMeta: name}))
		}
		cached := startCache(t, cache.Options{Scheme: api.Scheme()})
		must.Succeed(t, cached.IndexField(ctx, &typedWidget{}, "phase", func(obj client.Object) []string {
			return []string{obj.(*typedWidget).Status.Phase}
		}))
		c := wrap(must.Get(client.New(apiServer.Config, readingFrom(cached, api))))

		claimed := map[string]bool{}
		for i := range total {
			wait.For(t, "a claim succeeds", func() bool {
				var free typedWidgetList
				must.Succeed(t, c.List(ctx, &free, client.InNamespace(namespace), client.MatchingFields{"phase": ""}))
				if len(free.Items) == 0 {
					return false
				}
				first := slices.MinFunc(free.Items, func(a, b typedWidget) int { return cmp.Compare(a.Name, b.Name) })
				first.Status.Phase = fmt.Sprint("claimed by ", i)
				if err := c.Status().Update(ctx, &first); !apierrors.IsConflict(err) {
					must.Succeed(t, err)
					claimed[first.Name] = true
					return true
				}
				return false
			})
		}
		if len(claimed) != total {
			t.Errorf("%d claims have taken %d resources", total, len(claimed))
		}
	})
}

// laggingCache answers one Get with the object as it was before the last request that wrote.
// Then it has caught up.
type laggingCache struct {
	client.Reader
	outdated client.Object
	gets     int
}

func (l *laggingCache) Get(ctx context.Context, key client.ObjectKey, obj client.Object, _ ...client.GetOption) error {
	l.gets++
	if l.outdated == nil {
		return l.Reader.Get(ctx, key, obj)
	}
	reflect.ValueOf(obj).Elem().Set(reflect.ValueOf(l.outdated).Elem())
	l.outdated = nil
	return nil
}

// lagging returns a client with a laggingCache for obj.
func lagging(t *testing.T, api client.Client, obj client.Object) (client.Client, *laggingCache) {
	cached := &laggingCache{Reader: api}
	config := tappedConfig(func(r *http.Request) {
		if r.Method != http.MethodGet {
			cached.outdated = obj.DeepCopyObject().(client.Object)
			must.Succeed(t, api.Get(t.Context(), client.ObjectKeyFromObject(obj), cached.outdated))
		}
	})
	return must.Get(client.New(config, readingFrom(cached, api))), cached
}

func TestResourceWithAnUnexportedFieldIsReadAfterItsFirstWrite(t *testing.T) {
	t.Parallel()
	plainAndFenced(t, func(t *testing.T, wrap wrapper) {
		ctx, w := inEpoch(t, 1), &privateWidget{}
		api, namespace := newWidgetNamespace(t, w)
		w.Namespace, w.Name = namespace, "w"
		must.Succeed(t, api.Create(ctx, w))
		plain, _ := lagging(t, api, w)
		c := wrap(plain)
		w.Status.Phase = "done"
		must.Succeed(t, c.Status().Update(ctx, w))
		must.Succeed(t, c.Get(ctx, client.ObjectKeyFromObject(w), &privateWidget{}))
	})
}

func TestConfigurationWithAnUnexportedFieldIsAppliedToAStatus(t *testing.T) {
	t.Parallel()
	type private struct {
		*appsv1apply.DeploymentApplyConfiguration `json:",inline"`
		builtAt                                   time.Time
	}
	plainAndFenced(t, func(t *testing.T, wrap wrapper) {
		api, namespace := newNamespace(t)
		config := appsv1apply.Deployment(newDeployment(t, api, namespace).GetName(), namespace)
		config.WithStatus(appsv1apply.DeploymentStatus().WithObservedGeneration(1))
		obj := &private{DeploymentApplyConfiguration: config, builtAt: time.Now()}
		must.Succeed(t, wrap(api).Status().Apply(inEpoch(t, 1), obj, client.FieldOwner("a")))
	})
}

// Term 1 changes the object. Term 2 repeats that write, which changes nothing after the stamp,
// unless an apply becomes a field manager of the stamp.
func TestReadWaitsForTheCacheOnlyIfAWriteFollowedTheStamp(t *testing.T) {
	t.Parallel()
	api, namespace := newNamespace(t)
	newWidget(t, api, namespace)
	for i, name := range []string{
		"status Update", "status patch", "status Update of a custom resource", "status Apply",
		"status Apply of an unstructured object", "scale Update", "scale patch", "scale Apply",
		"Delete with a finalizer",
	} {
		v := verbNamed(name)
		obj := v.object(namespace, fmt.Sprint("verb-", i))
		must.Succeed(t, api.Create(t.Context(), obj))
		plain, cached := lagging(t, api, obj)
		c := fencing(withoutPolicy, plain)
		for epoch := 1; epoch <= 2; epoch++ {
			ctx, key := inEpoch(t, epoch), client.ObjectKeyFromObject(obj)
			must.Succeed(t, v.write(ctx, &writing{c, obj.DeepCopyObject().(client.Object), 7}))
			must.Succeed(t, api.Get(ctx, key, obj))
			want := 1
			if obj.GetResourceVersion() != cached.outdated.GetResourceVersion() {
				want = 2
			}
			cached.gets = 0
			must.Succeed(t, c.Get(ctx, key, obj))
			if cached.gets != want {
				t.Errorf("%s in term %d: Get asks the cache %d times, want %d", name, epoch, cached.gets, want)
			}
		}
	}
}
