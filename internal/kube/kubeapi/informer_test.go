package kubeapi

import (
	"context"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	kubewatch "k8s.io/apimachinery/pkg/watch"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

// podServer has no Pods. While it is away, it ends its watches and answers 503.
type podServer struct {
	isAway  atomic.Bool
	watches atomic.Int32 // It counts those that are open.
}

func (s *podServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	switch {
	case s.isAway.Load():
		w.WriteHeader(http.StatusServiceUnavailable)
	case r.URL.Query().Has("watch"):
		s.watches.Add(1)
		defer s.watches.Add(-1)
		fmt.Fprintln(w, `{"type": "BOOKMARK", "object": {"kind": "Pod", "apiVersion": "v1",
			"metadata": {"resourceVersion": "7", "annotations": {"k8s.io/initial-events-end": "true"}}}}`)
		w.(http.Flusher).Flush()
		for !s.isAway.Load() && r.Context().Err() == nil {
			time.Sleep(time.Second / 10)
		}
	default:
		fmt.Fprintln(w, `{"kind": "PodList", "apiVersion": "v1", "metadata": {"resourceVersion": "7"}}`)
	}
}

// runOldInformer runs an informer as it was generated before client-go v0.33. stop returns how long the informer needs to end.
func runOldInformer(t *testing.T, cluster *rest.Config) (stop func() time.Duration) {
	pods := corev1client.NewForConfigOrDie(cluster).Pods("ns")
	informer := cache.NewSharedInformer(&cache.ListWatch{
		ListWithContextFunc: func(_ context.Context, o metav1.ListOptions) (runtime.Object, error) {
			return pods.List(context.TODO(), o)
		},
		WatchFuncWithContext: func(_ context.Context, o metav1.ListOptions) (kubewatch.Interface, error) {
			return pods.Watch(context.TODO(), o)
		},
	}, new(corev1.Pod), 0)
	// The default handler sleeps by the real clock.
	must.Succeed(t, informer.SetWatchErrorHandler(func(*cache.Reflector, error) {}))
	stopping, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		informer.Run(stopping)
	}()
	time.Sleep(5 * time.Second)
	return func() time.Duration {
		begin := time.Now()
		close(stopping)
		select {
		case <-ended:
		case <-time.After(time.Hour):
		}
		return time.Since(begin)
	}
}

func TestInformerThatCannotCancelItsWatchStopsInAnOutage(t *testing.T) {
	for hasMonitor, limit := range map[bool]time.Duration{false: 0, true: 15 * time.Second} {
		for _, after := range []time.Duration{time.Second, 16 * time.Second, 100 * time.Second} {
			synctest.Test(t, func(t *testing.T) {
				var server podServer
				cluster := listen(t, server.ServeHTTP)
				if hasMonitor {
					Install(cluster, true, logr.Discard().Info)
				}
				stop := runOldInformer(t, cluster)
				server.isAway.Store(true)
				defer server.isAway.Store(false)
				time.Sleep(after)
				if took := stop(); took > limit {
					t.Errorf("with a Monitor %t, %v into the outage: the informer needs %v to stop", hasMonitor, after, took)
				}
			})
		}
	}
}
