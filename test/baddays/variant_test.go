//go:build envtest

package baddays

import (
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/flowcontrol"
	"sigs.k8s.io/controller-runtime/pkg/cache"
)

// With a rate limiter, 30 busy workers make each request wait for about 13 s.
const limitedQPS, limitedBurst, limitedWorkers = 2, 10, 30

// variant says how the operator of a row differs from the usual one. It is a flag.Value, in JSON.
type variant struct {
	IsWarm          bool // The controller has EnableWarmup.
	HasRateLimiter  bool // The rest.Config has a RateLimiter.
	CachesSecrets   bool // The manager fills a cache of Secrets before its election starts, as it does for an index.
	ReportsRequests bool // The operator reports each attempt to send a request.
	HasManyObjects  bool // The controller watches largeNamespace too.
	MoreInformers   int  // The controller watches this many empty namespaces too.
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
	for i := range v.MoreInformers {
		namespaces[fmt.Sprint("empty-", i)] = cache.Config{}
	}
	if v.HasManyObjects {
		namespaces[largeNamespace] = cache.Config{}
	}
	return cache.Options{DefaultNamespaces: namespaces}
}

// reportingTransport is the innermost wrapper, so it sees retries and probes too.
type reportingTransport struct{ next http.RoundTripper }

func (t reportingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	report(change{at: time.Now(), kind: sent})
	return t.next.RoundTrip(r)
}

// WrappedRoundTripper lets client-go find the connections.
func (t reportingTransport) WrappedRoundTripper() http.RoundTripper { return t.next }
