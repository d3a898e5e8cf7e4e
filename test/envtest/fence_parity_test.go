//go:build envtest

package envtest

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/fenced"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

// The policy of installFence covers the whole cluster, but only the default annotation.
var (
	withPolicy    = fenced.Fence{Annotation: fenced.DefaultAnnotation, HideStamps: true}
	withoutPolicy = fenced.Fence{Annotation: "unchecked.redlock.example/epoch", HideStamps: true}
)

func withAndWithoutPolicy(t *testing.T, test func(t *testing.T, fence fenced.Fence, api client.Client, namespace string)) {
	t.Parallel()
	for name, fence := range map[string]fenced.Fence{"with the policy": withPolicy, "without a policy": withoutPolicy} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			api, namespace := newNamespace(t)
			installFence(t, api, namespace)
			newWidget(t, api, namespace)
			test(t, fence, api, namespace)
		})
	}
}

// inEpoch returns the context of a term that has no lease.
func inEpoch(t *testing.T, epoch int) context.Context {
	return candidate.With(t.Context(), &candidate.Term{Epoch: uint64(epoch), Election: "test/operator"})
}

func fencing(fence fenced.Fence, api client.Client) client.Client {
	return must.Get(fence.Client(api, election.EpochFrom))
}

// tap is a transport that calls a function before each request.
type tap struct {
	http.RoundTripper
	before func(*http.Request)
}

func (t tap) RoundTrip(r *http.Request) (*http.Response, error) {
	t.before(r)
	return t.RoundTripper.RoundTrip(r)
}

func tappedConfig(before func(*http.Request)) *rest.Config {
	cfg := rest.CopyConfig(apiServer.Config)
	cfg.Wrap(func(next http.RoundTripper) http.RoundTripper { return tap{next, before} })
	return cfg
}

// tapped returns a client that calls before for each request. It takes its discovery from api.
func tapped(api client.Client, before func(*http.Request)) client.Client {
	return must.Get(client.New(tappedConfig(before), client.Options{Mapper: api.RESTMapper()}))
}

// outcome is all that a caller and the cluster see of a write, apart from the stored stamp.
type outcome struct {
	failure, stored string
	handedBack      string // This is the argument after the call, also after a failure.
	shared          string // This is a copy of an unstructured argument, which shares its maps.
}

// sameInAnyNamespace returns obj without the fields in which two equal objects differ.
func sameInAnyNamespace(obj client.Object) string {
	fields := must.Get(runtime.DefaultUnstructuredConverter.ToUnstructured(obj.DeepCopyObject()))
	metadata := fields["metadata"].(map[string]any)
	for _, name := range []string{"namespace", "uid", "resourceVersion", "generation", "creationTimestamp", "deletionTimestamp", "managedFields"} {
		if metadata[name] != nil {
			metadata[name] = "set"
		}
	}
	unstructured.RemoveNestedField(fields, "status", "conditions") // They have times.
	return string(must.Get(json.Marshal(fields)))
}

// writtenObject is the object of a verb, as one client writes it over several terms.
type writtenObject struct {
	t         *testing.T
	verb      verb
	api       client.Client // This client is plain, and its requests are not counted.
	namespace string
	name      string
	wrap      func(client.Client) client.Client
	fence     fenced.Fence
	cache     cache.Cache // If it is set, the client reads from it, and the object is unstructured.
}

// write calls the verb as a new process does that has just read the object. The epoch of the last write is before, or 0 if no
// term has written. write returns the stored epoch as "gone" if the object does not exist.
func (o writtenObject) write(n, epoch, before int) (_ outcome, storedEpoch string, requests int) {
	t, name := o.t, o.name
	if o.verb.is(usesUp | findsNone) {
		name += fmt.Sprint("-", n)
	}
	obj := o.verb.object(o.namespace, name)
	if !o.verb.is(findsNone) {
		creator := o.api
		if before > 0 {
			creator = o.wrap(o.api)
		}
		must.Succeed(t, client.IgnoreAlreadyExists(creator.Create(inEpoch(t, before), o.verb.object(o.namespace, name))))
	}
	options := client.Options{Mapper: o.api.RESTMapper()}
	if o.cache != nil {
		options.Cache, obj = &client.CacheOptions{Reader: o.cache, Unstructured: true}, asUnstructured(o.api, obj)
		awaitCache(t, o.api, o.cache, obj)
	}
	w := &writing{o.wrap(must.Get(client.New(tappedConfig(func(*http.Request) { requests++ }), options))), obj, int32(n)}
	must.Succeed(t, client.IgnoreNotFound(w.Get(t.Context(), client.ObjectKeyFromObject(obj), obj)))

	requests = 0
	var result outcome
	var shared unstructured.Unstructured
	if u, ok := obj.(*unstructured.Unstructured); ok {
		shared = *u
	}
	if err := o.verb.write(inEpoch(t, epoch), w); (err != nil) != o.verb.is(fails) {
		t.Errorf("write %d: the error is %v", n, err)
	} else if err != nil {
		result.failure = string(apierrors.ReasonForError(err))
	}
	result.handedBack = sameInAnyNamespace(w.obj)
	if shared.Object != nil {
		result.shared = sameInAnyNamespace(&shared)
	}

	stored := o.verb.object(o.namespace, name)
	err := o.api.Get(t.Context(), client.ObjectKeyFromObject(stored), stored)
	if apierrors.IsNotFound(err) {
		return result, "gone", requests
	}
	must.Succeed(t, err)
	annotations := stored.GetAnnotations()
	storedEpoch = annotations[o.fence.Annotation]
	maps.DeleteFunc(annotations, func(key, _ string) bool { return strings.HasPrefix(key, o.fence.Annotation) })
	if len(annotations) == 0 {
		annotations = nil
	}
	stored.SetAnnotations(annotations)
	result.stored = sameInAnyNamespace(stored)
	return result, storedEpoch, requests
}

func TestEveryVerbWorksAsWithThePlainClient(t *testing.T) {
	withAndWithoutPolicy(t, func(t *testing.T, fence fenced.Fence, api client.Client, namespace string) {
		compareVerbs(t, fence, api, namespace, nil)
	})
}

func TestEveryVerbWorksWithUnstructuredObjectsFromACache(t *testing.T) {
	t.Parallel()
	api, namespace := newNamespace(t)
	newWidget(t, api, namespace)
	compareVerbs(t, withoutPolicy, api, namespace, startCache(t, cache.Options{}))
}

// compareVerbs calls each verb twice in each of three terms. The first term finds an object without a stamp. The cache may be nil.
func compareVerbs(t *testing.T, fence fenced.Fence, api client.Client, namespace string, cached cache.Cache) {
	_, control := newNamespace(t)
	for i, v := range verbs {
		t.Run(v.name, func(t *testing.T) {
			name := fmt.Sprint("verb-", i)
			byPlain := writtenObject{t, v, api, control, name, func(c client.Client) client.Client { return c }, fence, cached}
			byFenced := writtenObject{t, v, api, namespace, name, func(c client.Client) client.Client { return fencing(fence, c) }, fence, cached}
			for n := 2; n < 8; n++ {
				epoch, before := n/2, (n-1)/2
				want, _, plainRequests := byPlain.write(n, epoch, before)
				got, storedEpoch, requests := byFenced.write(n, epoch, before)
				if got != want {
					t.Errorf("write %d:\nfenced: %+v\nplain:  %+v", n, got, want)
				}
				wantEpoch := epoch
				if v.is(stampsNone) {
					wantEpoch = before
				}
				if storedEpoch != "gone" && storedEpoch != strings.TrimPrefix(fmt.Sprint(wantEpoch), "0") {
					t.Errorf("write %d leaves epoch %q, want %d", n, storedEpoch, wantEpoch)
				}
				if before > 0 && (requests != v.requests[n%2] || plainRequests != 1) {
					t.Errorf("write %d takes %d requests and %d without a fence, want %d and 1", n, requests, plainRequests, v.requests[n%2])
				}
			}
		})
	}
}
