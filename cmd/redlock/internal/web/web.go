// Package web has an HTTP server with timeouts, server-sent events, and protection from other web sites.
package web

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"time"
)

// Serve serves handler on l until ctx ends. The context of every request then ends too. Serve returns when all requests have
// ended, after a few seconds at most, and closes l.
func Serve(ctx context.Context, l net.Listener, handler http.Handler) error {
	server := &http.Server{
		Handler:           handler,
		ReadHeaderTimeout: 5 * time.Second,
		IdleTimeout:       time.Minute,
		MaxHeaderBytes:    16 << 10,
		BaseContext:       func(net.Listener) context.Context { return ctx },
	}
	new(idleConns).limit(server)
	stopped := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		defer close(stopped)
		bounded, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
		defer cancel()
		if server.Shutdown(bounded) != nil {
			_ = server.Close()
		}
	})
	err := server.Serve(l)
	if !stop() {
		<-stopped
	}
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return err
}

// IsLocal reports whether a request comes from this machine or Pod, over the loopback interface. Both addresses must be loopback
// addresses: in an Istio mesh, requests from other Pods come from 127.0.0.6, to the address of this Pod.
func IsLocal(r *http.Request) bool {
	to, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	return ok && isLoopback(to.String()) && isLoopback(r.RemoteAddr)
}

func isLoopback(hostport string) bool {
	a, err := netip.ParseAddrPort(hostport)
	return err == nil && a.Addr().Unmap().IsLoopback()
}

// RequireLoopback refuses requests that are not IsLocal.
func RequireLoopback(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !IsLocal(r) {
			http.Error(w, "only requests from the same machine or Pod are accepted, over the loopback interface", http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}
