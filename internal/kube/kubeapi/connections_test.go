package kubeapi

import (
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coordinationv1 "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/rest"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

// pipes is a listener in virtual time.
type pipes struct {
	conns  chan net.Conn
	closed chan struct{}
}

func (p pipes) Accept() (net.Conn, error) {
	select {
	case conn := <-p.conns:
		return conn, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

func (p pipes) Close() error {
	close(p.closed)
	return nil
}

func (p pipes) Addr() net.Addr { return new(net.TCPAddr) }

func (p pipes) dial(context.Context, string, string) (net.Conn, error) {
	client, server := net.Pipe()
	select {
	case p.conns <- server:
		return &socket{Conn: client}, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

// socket is a pipe that can be closed only once, as a TCP connection can. The Monitor relies on that.
type socket struct {
	net.Conn
	isClosed atomic.Bool
}

func (s *socket) Close() error {
	if s.isClosed.Swap(true) {
		return net.ErrClosed
	}
	return s.Conn.Close()
}

// isOldKey marks the requests on the connections of the first ten seconds.
type isOldKey struct{}

// serve always serves watches, as a server without etcd does. fail gets all other requests on the connections of the first ten seconds.
func serve(t *testing.T, fail http.HandlerFunc) *rest.Config {
	return listen(t, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Query().Has("watch"):
			w.(http.Flusher).Flush()
			<-r.Context().Done()
		case r.Context().Value(isOldKey{}).(bool):
			fail(w, r)
		}
	})
}

// listen runs an HTTP/2 server with four streams on each connection.
func listen(t *testing.T, handle http.HandlerFunc) *rest.Config {
	listener, protocols, begin := pipes{make(chan net.Conn), make(chan struct{})}, new(http.Protocols), time.Now()
	protocols.SetUnencryptedHTTP2(true)
	server := &http.Server{
		Protocols: protocols, HTTP2: &http.HTTP2Config{MaxConcurrentStreams: 4}, Handler: handle,
		ConnContext: func(ctx context.Context, _ net.Conn) context.Context {
			return context.WithValue(ctx, isOldKey{}, time.Since(begin) < 10*time.Second)
		},
	}
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() {
		synctest.Wait() // Close would miss a connection that is being set up.
		_ = server.Close()
		time.Sleep(maxPatience)
	})
	return &rest.Config{Host: "http://api", Transport: &http.Transport{Protocols: protocols, DialContext: listener.dial}}
}

// openWatches returns a counter of the watches that have ended.
func openWatches(t *testing.T, cluster *rest.Config, n int) *atomic.Int32 {
	client, err := rest.HTTPClientFor(cluster)
	must.Succeed(t, err)
	var ended atomic.Int32
	for range n {
		answer, err := client.Get(cluster.Host + "/api/v1/pods?watch=true&allowWatchBookmarks=true")
		must.Succeed(t, err)
		go func() {
			_, _ = io.Copy(io.Discard, answer.Body)
			_ = answer.Body.Close()
			ended.Add(1)
		}()
		synctest.Wait()
	}
	return &ended
}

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
				cluster.Host += path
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

func leaseReader(cluster *rest.Config) func(context.Context) error {
	leases := coordinationv1.NewForConfigOrDie(cluster).Leases("ns")
	return func(ctx context.Context) error {
		_, err := leases.Get(ctx, "name", metav1.GetOptions{})
		return err
	}
}

func newLeaseElection(m *Monitor, read func(context.Context) error) *Election {
	return NewElection(ElectionConfig{
		Monitor: m, LeaseDuration: func() time.Duration { return defaults.lease }, ReadLease: read, Log: logr.Discard().Info,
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
