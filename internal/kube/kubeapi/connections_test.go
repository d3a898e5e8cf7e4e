package kubeapi

import (
	"context"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	"k8s.io/client-go/rest"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

func TestAllConnectionsToAServerThatServesNothingAreReplaced(t *testing.T) {
	for name, fail := range map[string]http.HandlerFunc{
		"it hangs":       func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
		"it answers 500": func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) },
	} {
		synctest.Test(t, func(t *testing.T) {
			cluster := serve(t, fail)
			m := Install(cluster, true, logr.Discard().Info)
			ended := openWatches(t, cluster, 9)
			if time.Sleep(9 * time.Second); ended.Load() != 0 || m.Check(t.Context()) == nil {
				t.Errorf("%s: after 9s the check passes, or %d watches have ended", name, ended.Load())
			}
			if time.Sleep(2 * time.Second); ended.Load() != 9 {
				t.Errorf("%s: after 11s only %d of 9 watches have ended", name, ended.Load())
			}
			must.Succeed(t, m.Check(t.Context()))
		})
	}
}

func TestConnectionToAServerWithoutEtcdIsReplacedThoughMetricsAreServed(t *testing.T) {
	for _, hasLease := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			cluster := serve(t, func(_ http.ResponseWriter, r *http.Request) {
				if !strings.HasPrefix(r.URL.Path, "/apis/metrics.k8s.io/") {
					<-r.Context().Done()
				}
			})
			m := Install(cluster, true, logr.Discard().Info)
			ended, client := openWatches(t, cluster, 1), must.Get(rest.HTTPClientFor(cluster))
			if hasLease {
				e := newLeaseElection(m, leaseReader(cluster))
				go func() { _ = e.Run(t.Context(), func() bool { return false }) }()
			}
			for range 5 {
				if answer, err := client.Get(cluster.Host + "/apis/metrics.k8s.io/v1beta1/pods"); err == nil {
					_ = answer.Body.Close()
				}
				time.Sleep(3 * time.Second)
			}
			if ended.Load() != 1 {
				t.Errorf("with a Lease %t: after 15s the watch is still with that server", hasLease)
			}
		})
	}
}

func TestClusterThatFailsLeavesTheOthersOfItsGatewayAlone(t *testing.T) {
	for name, fail := range map[string]http.HandlerFunc{
		"it hangs":       func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
		"it answers 503": func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) },
	} {
		synctest.Test(t, func(t *testing.T) {
			gateway := serve(t, func(w http.ResponseWriter, r *http.Request) {
				if strings.HasPrefix(r.URL.Path, "/clusters/broken/") {
					fail(w, r)
				}
			})
			enter := func(path string) (*Monitor, *atomic.Int32) {
				cluster := rest.CopyConfig(gateway)
				cluster.Host = "http://gateway" + path
				return Install(cluster, true, logr.Discard().Info), openWatches(t, cluster, 1)
			}
			healthy, ended := enter("/clusters/healthy")
			broken, _ := enter("/clusters/broken")
			if time.Sleep(9 * time.Second); broken.Check(t.Context()) == nil {
				t.Errorf("%s: its check passes", name)
			}
			if time.Sleep(time.Minute); ended.Load() != 0 {
				t.Errorf("%s: the watch of the other cluster has ended", name)
			}
			must.Succeed(t, healthy.Check(t.Context()))
		})
	}
}

func TestConnectionToAGatewayIsReplacedIfNoOtherClusterUsesIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := serve(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
		unused := rest.CopyConfig(cluster)
		cluster.Host, unused.Host = "http://rancher/clusters/only", "http://rancher/clusters/unused"
		defer runtime.KeepAlive(Install(unused, true, logr.Discard().Info))
		m := Install(cluster, true, logr.Discard().Info)
		ended := openWatches(t, cluster, 1)
		if time.Sleep(11 * time.Second); ended.Load() != 1 {
			t.Error("after 11s the watch still has the connection that hangs")
		}
		must.Succeed(t, m.Check(t.Context()))
	})
}

func TestFailingLivezWithoutAnInformerIsLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := listen(t, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/livez" {
				w.WriteHeader(http.StatusInternalServerError)
			}
		})
		var lines atomic.Int32
		m := Install(cluster, true, funcr.New(func(_, line string) { lines.Add(int32(strings.Count(line, "fails /livez"))) }, funcr.Options{}).Info)
		for range 10 {
			must.Succeed(t, m.Check(t.Context()))
			time.Sleep(time.Minute)
		}
		if lines.Load() != 1 {
			t.Errorf("%d lines name /livez", lines.Load())
		}
	})
}

func TestConnectionThatAnswers429StaysOpen(t *testing.T) {
	for _, hasTransport := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			cluster := serve(t, func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Retry-After", "16")
				w.WriteHeader(http.StatusTooManyRequests)
			})
			if hasTransport {
				Install(cluster, true, logr.Discard().Info)
			}
			ended, read := openWatches(t, cluster, 1), leaseReader(cluster)
			e := newLeaseElection(nil, read)
			ctx, cancel := context.WithTimeout(t.Context(), 45*time.Second)
			defer cancel()
			var leading sync.WaitGroup
			leading.Go(func() { _ = e.Lead(ctx, func() {}) })
			for ctx.Err() == nil {
				_ = e.Do(ctx, Read, read)
			}
			if leading.Wait(); ended.Load() != 0 {
				t.Errorf("with our transport %t: the watch has ended", hasTransport)
			}
		})
	}
}
