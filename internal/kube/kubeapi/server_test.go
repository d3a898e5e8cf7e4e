package kubeapi

import (
	"context"
	"io"
	"net"
	"net/http"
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

// This file has a real HTTP/2 server in virtual time, for the tests that need connections.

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
