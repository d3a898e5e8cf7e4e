package fenced

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

// slowCache is a client that returns each Pod as its stamp left it, until lag has passed.
type slowCache struct {
	client.Client
	lag         time.Duration
	stamped     map[string]stampedPod
	listVersion string
	beforeList  func()
}

type stampedPod struct {
	pod *corev1.Pod
	at  time.Time
}

func newSlowCache(lag time.Duration) *slowCache {
	api := fake.NewClientBuilder().Build()
	return &slowCache{Client: api, lag: lag, stamped: map[string]stampedPod{}, beforeList: func() {}}
}

func (s *slowCache) Patch(ctx context.Context, obj client.Object, patch client.Patch, opts ...client.PatchOption) error {
	if err := s.Client.Patch(ctx, obj, patch, opts...); err != nil {
		return err
	}
	pod := new(corev1.Pod)
	s.stamped[obj.GetName()] = stampedPod{pod, time.Now()}
	return s.Client.Get(ctx, client.ObjectKeyFromObject(obj), pod)
}

func (s *slowCache) fillOutdated(name string, into *corev1.Pod) (isOutdated bool) {
	stamped, ok := s.stamped[name]
	if !ok || time.Since(stamped.at) >= s.lag {
		return false
	}
	stamped.pod.DeepCopyInto(into)
	return true
}

func (s *slowCache) Get(ctx context.Context, key client.ObjectKey, obj client.Object, _ ...client.GetOption) error {
	if pod, ok := obj.(*corev1.Pod); ok && s.fillOutdated(key.Name, pod) {
		return nil
	}
	return s.Client.Get(ctx, key, obj)
}

func (s *slowCache) List(ctx context.Context, list client.ObjectList, _ ...client.ListOption) error {
	s.beforeList()
	err := s.Client.List(ctx, list)
	list.SetResourceVersion(s.listVersion)
	pods := list.(*corev1.PodList).Items
	for i := range pods {
		s.fillOutdated(pods[i].Name, &pods[i])
	}
	return err
}

func createUnstamped(t *testing.T, c *Client, name string) *corev1.Pod {
	pod := newPod()
	pod.Name, pod.UID = name, types.UID(name)
	must.Succeed(t, c.Client.Create(t.Context(), pod))
	return pod
}

func writeFirstStatus(t *testing.T, c *Client, name string) error {
	pod := createUnstamped(t, c, name)
	pod.Status.Message = "done"
	return c.Status().Update(t.Context(), pod)
}

func TestGetWaitsOnceAndBrieflyForTheCache(t *testing.T) {
	const ms = time.Millisecond
	for name, row := range map[string]struct {
		lag, readAfter, timeout, wantWait time.Duration
		wantMessage                       string
	}{
		"no lag":            {0, 0, time.Hour, 0, "done"},
		"a short lag":       {3 * ms, 0, time.Hour, 3 * ms, "done"},
		"a late Reconcile":  {time.Minute + 3*ms, time.Minute, time.Hour, 3 * ms, "done"},
		"a stalled cache":   {time.Hour, 0, time.Hour, 2 * time.Second, ""},
		"the context ends":  {time.Hour, 0, 20 * ms, 20 * ms, ""},
		"the context ended": {time.Hour, 0, 0, 0, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			c, pod := during(newSlowCache(row.lag), 1), newPod()
			must.Succeed(t, writeFirstStatus(t, c, pod.Name))
			time.Sleep(row.readAfter)
			ctx, cancel := context.WithTimeout(t.Context(), row.timeout)
			defer cancel()
			began := time.Now()
			for range 2 {
				must.Succeed(t, c.Get(ctx, client.ObjectKeyFromObject(pod), pod))
				waited := time.Since(began)
				if waited != row.wantWait || pod.Status.Message != row.wantMessage || pod.Annotations != nil {
					t.Errorf("%s: Get returns %q with %v after %v", name, pod.Status.Message, pod.Annotations, waited)
				}
			}
		})
	}
}

func TestGetDoesNotWaitForAFailedWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refusal := errors.New("refused")
		refuse := func(context.Context, client.Client, string, client.Object, ...client.SubResourceUpdateOption) error {
			return refusal
		}
		api := interceptor.NewClient(fake.NewClientBuilder().Build(), interceptor.Funcs{SubResourceUpdate: refuse})
		c, began := during(api, 1), time.Now()
		err := writeFirstStatus(t, c, "pod")
		storedPod(t, c)
		if waited := time.Since(began); waited != 0 || !errors.Is(err, refusal) {
			t.Errorf("Get waits %v after the error %v", waited, err)
		}
	})
}

// controllerutil.CreateOrUpdate goes on to create that argument.
func TestGetOfADeletedObjectLeavesItsArgumentAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, pod := during(newSlowCache(time.Millisecond), 1), newPod()
		must.Succeed(t, c.Delete(t.Context(), createUnstamped(t, c, pod.Name)))
		err := c.Get(t.Context(), client.ObjectKeyFromObject(pod), pod)
		if !apierrors.IsNotFound(err) || !reflect.DeepEqual(pod, newPod()) {
			t.Errorf("Get leaves %+v: %v", pod.ObjectMeta, err)
		}
	})
}

func TestListAmongFirstWritesWaitsOnlyOnceAndOnlyForACache(t *testing.T) {
	const lag = 7 * time.Millisecond
	for listVersion, want := range map[string]time.Duration{"": lag, "of the server": 0} {
		synctest.Test(t, func(t *testing.T) {
			cached := newSlowCache(lag)
			c := during(cached, 1)
			cached.listVersion = listVersion
			cached.beforeList = func() {
				for range 3 {
					must.Succeed(t, writeFirstStatus(t, c, fmt.Sprint("pod-", len(cached.stamped))))
				}
			}
			began := time.Now()
			must.Succeed(t, c.List(t.Context(), &corev1.PodList{}))
			if waited := time.Since(began); waited != want {
				t.Errorf("a list with the version %q takes %v, want %v", listVersion, waited, want)
			}
		})
	}
}
