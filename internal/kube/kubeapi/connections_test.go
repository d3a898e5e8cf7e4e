package kubeapi

import (
	"context"
	"io"
	"net"
	"net/http"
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
		return client, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

// serve runs an HTTP/2 server with four streams on each connection. It always serves watches, as a server without etcd does. fail gets
// all other requests on the connections of the first ten seconds.
func serve(t *testing.T, fail http.HandlerFunc) *rest.Config {
	type isOldKey struct{}
	listener, protocols, begin := pipes{make(chan net.Conn), make(chan struct{})}, new(http.Protocols), time.Now()
	protocols.SetUnencryptedHTTP2(true)
	server := &http.Server{
		Protocols: protocols, HTTP2: &http.HTTP2Config{MaxConcurrentStreams: 4},
		ConnContext: func(ctx context.Context, _ net.Conn) context.Context {
			return context.WithValue(ctx, isOldKey{}, time.Since(begin) < 10*time.Second)
		},
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Query().Has("watch"):
				w.(http.Flusher).Flush()
				<-r.Context().Done()
			case r.Context().Value(isOldKey{}).(bool):
				fail(w, r)
			}
		}),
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
		answer, err := client.Get("http://api/api/v1/pods?watch=true&allowWatchBookmarks=true")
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
			ended, leases := openWatches(t, cluster, 1), coordinationv1.NewForConfigOrDie(cluster).Leases("ns")
			read := func(ctx context.Context) error {
				_, err := leases.Get(ctx, "name", metav1.GetOptions{})
				return err
			}
			e := NewElection(ElectionConfig{LeaseDuration: func() time.Duration { return defaults.lease }, ReadLease: read, Log: logr.Discard().Info})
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
