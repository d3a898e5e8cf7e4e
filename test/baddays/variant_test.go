//go:build envtest

package baddays

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/flowcontrol"
	"k8s.io/client-go/util/workqueue"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/metrics"
	"sigs.k8s.io/controller-runtime/pkg/source"
)

// With a rate limiter, 30 busy workers make each request wait for about 13 s.
const limitedQPS, limitedBurst, limitedWorkers = 2, 10, 30

const busyWorkers = 10

// variant says how the operator of a row differs from the usual one. It is a flag.Value, in JSON.
type variant struct {
	IsWarm          bool // The controller has EnableWarmup.
	IsBusy          bool // The controller has busyWorkers.
	HasRateLimiter  bool // The rest.Config has a RateLimiter.
	CachesSecrets   bool // The manager fills a cache of Secrets before its election starts, as it does for an index.
	ReportsRequests bool // The operator reports each attempt to send a request.
	HasManyObjects  bool // The controller watches largeNamespace too.
	MoreInformers   int  // The controller watches this many other namespaces too, and only reads their objects.
	ReadsUncached   bool // Reconcile reads from the API server, and reports each read.
	ReportsCache    bool // Each replica caches ConfigMaps from its start, and reports new ones.
	HasCollector    bool // Each scrape of /metrics lists ConfigMaps.

	Durations durations // They replace those of the pace, and no other time follows them.
}

func (v *variant) Set(text string) error { return json.Unmarshal([]byte(text), v) }

func (v *variant) String() string {
	text, _ := json.Marshal(v) // Booleans and integers cannot fail.
	return string(text)
}

func (v *variant) configure(cluster *rest.Config, p pace) {
	if v.HasRateLimiter {
		cluster.RateLimiter = flowcontrol.NewTokenBucketRateLimiter(float32(limitedQPS/p.scale(time.Second).Seconds()), limitedBurst)
	}
	if v.ReportsRequests {
		cluster.Wrap(func(next http.RoundTripper) http.RoundTripper { return reportingTransport{next} })
	}
}

func (v *variant) cacheOptions(namespace string) cache.Options {
	namespaces := map[string]cache.Config{namespace: {}}
	for _, more := range v.moreNamespaces(namespace) {
		namespaces[more] = cache.Config{}
	}
	if v.HasManyObjects {
		namespaces[largeNamespace] = cache.Config{}
	}
	return cache.Options{DefaultNamespaces: namespaces}
}

func (v *variant) moreNamespaces(namespace string) (names []string) {
	for i := range v.MoreInformers {
		names = append(names, fmt.Sprint(namespace, "-", i))
	}
	return names
}

// extend adds what runs in followers too.
func (v *variant) extend(ctx context.Context, mgr ctrl.Manager, namespace string) error {
	if v.HasCollector {
		metrics.Registry.MustRegister(newCollector(ctx, mgr.GetAPIReader(), namespace))
	}
	if v.CachesSecrets {
		if _, err := mgr.GetCache().GetInformer(ctx, &corev1.Secret{}); err != nil {
			return err
		}
	}
	if v.ReportsCache {
		return reportNewObjects(ctx, mgr.GetCache())
	}
	return nil
}

const collectedMetric = "operator_configmaps"

// newCollector returns a collector whose list looks like that of an informer, and has no timeout.
func newCollector(ctx context.Context, api client.Reader, namespace string) prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: collectedMetric, Help: "The number of ConfigMaps."}, func() float64 {
		var list corev1.ConfigMapList
		if err := api.List(ctx, &list, client.InNamespace(namespace), client.Limit(500)); err != nil {
			return math.NaN()
		}
		return float64(len(list.Items))
	})
}

func reportNewObjects(ctx context.Context, from cache.Cache) error {
	informer, err := from.GetInformer(ctx, &corev1.ConfigMap{})
	if err != nil {
		return err
	}
	objects := source.Informer{Informer: informer, Handler: handler.Funcs{
		CreateFunc: func(_ context.Context, e event.CreateEvent, _ workqueue.TypedRateLimitingInterface[ctrl.Request]) {
			report(change{at: time.Now(), kind: cached, object: e.Object.GetName()})
		},
	}}
	return objects.Start(ctx, nil) // The handler needs no queue.
}

// reportingTransport is the innermost wrapper, so it sees retries and probes too.
type reportingTransport struct{ next http.RoundTripper }

func (t reportingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	report(change{at: time.Now(), kind: sent})
	if r.URL.Query().Has("watch") {
		report(change{at: time.Now(), kind: watched})
	}
	return t.next.RoundTrip(r)
}

// WrappedRoundTripper lets client-go find the connections.
func (t reportingTransport) WrappedRoundTripper() http.RoundTripper { return t.next }
