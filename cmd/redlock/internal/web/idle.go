package web

import (
	"context"
	"net"
	"net/http"
	"slices"
	"sync"
)

// maxIdle bounds the connections that wait for a request. Each takes about 20 KiB.
const maxIdle = 256

// idleConns closes the connection that has waited longest when there are too many. So a new one always gets through.
type idleConns struct {
	mu    sync.Mutex
	conns []net.Conn // The connection that has waited longest comes first.
}

type connKey struct{}

// limit applies the bound to a server.
func (all *idleConns) limit(s *http.Server) {
	s.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		all.add(c)
		return context.WithValue(ctx, connKey{}, c)
	}
	s.ConnState = func(c net.Conn, state http.ConnState) {
		if state == http.StateClosed {
			all.remove(c)
		}
	}
	next := s.Handler
	s.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c := r.Context().Value(connKey{}).(net.Conn)
		all.remove(c)
		defer all.add(c)
		next.ServeHTTP(w, r)
	})
}

func (all *idleConns) add(c net.Conn) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.conns = append(all.conns, c); len(all.conns) > maxIdle {
		_ = all.conns[0].Close()
		all.conns = slices.Delete(all.conns, 0, 1)
	}
}

func (all *idleConns) remove(c net.Conn) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.conns = slices.DeleteFunc(all.conns, func(other net.Conn) bool { return other == c })
}
