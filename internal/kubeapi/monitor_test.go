package kubeapi

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/url"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"

	testwait "github.com/ndyakov/go-redlock/internal/testkit/wait"
)

func TestConnectionThatServesNothingIsReplaced(t *testing.T) {
	for name, fail := range map[string]http.HandlerFunc{
		"it hangs":       func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
		"it answers 500": func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) },
	} {
		t.Run(name, func(t *testing.T) {
			var first string
			var once sync.Once
			server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if once.Do(func() { first = r.RemoteAddr }); r.RemoteAddr == first && r.URL.Path == "/livez" {
					fail(w, r)
				}
			}))
			server.EnableHTTP2 = true
			server.StartTLS()
			defer server.Close()
			endpoints := Endpoints{Server: &url.URL{Scheme: "https", Host: server.Listener.Addr().String()}, Client: server.Client()}
			if !endpoints.IsReady(t.Context()) {
				t.Fatal("there is no first connection")
			}

			short := Durations{LeaseDuration: time.Second, RetryPeriod: 100 * time.Millisecond}
			m := NewMonitor(Config{Durations: func() Durations { return short }, Probe: endpoints.Live, Log: logr.Discard().Info})
			ctx, cancel := context.WithCancel(t.Context())
			var running sync.WaitGroup
			defer running.Wait()
			defer cancel()
			running.Go(func() { _ = m.Run(ctx, func() bool { return true }) })
			testwait.For(t, "a new connection is served", func() bool { return m.CanWork(ctx) == nil })
		})
	}
}
