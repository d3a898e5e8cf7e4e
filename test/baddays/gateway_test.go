//go:build envtest

package baddays

import (
	"context"
	"crypto/rand"
	"encoding/pem"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

// gateway is the API server as one replica sees it. It ends TLS and HTTP/2, so that it can disturb single requests while the
// connection stays healthy and answers pings. It is safe for concurrent use.
type gateway struct {
	server       *httptest.Server
	apiServer    http.Handler
	endedWatches atomic.Int64 // It counts watches of ConfigMaps.

	mu            sync.Mutex
	token         string // Any other token gets a 401.
	delay         time.Duration
	secretsDelay  time.Duration
	overload      overload // It is nil while the server is healthy.
	hasNoServer   bool     // Every request gets a 503.
	isThrottling  bool
	brokenAt      time.Time // Connections from before this time get a 500.
	failEvery     int       // 0 for none
	leaseRequests int
	hungAt        time.Time     // connections from before it hang
	recovered     chan struct{} // closed when they no longer do
}

// openedKey is the key of the time at which a request's connection was opened.
type openedKey struct{}

func newGateway(t *testing.T, cluster *rest.Config, namespace string) *gateway {
	target, err := url.Parse(cluster.Host)
	must.Succeed(t, err)
	transport, err := rest.TransportFor(cluster)
	must.Succeed(t, err)
	silent := log.New(io.Discard, "", 0) // the faults break requests and handshakes all the time
	g := &gateway{apiServer: &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(target)
			r.Out.Header.Del("Authorization") // The gateway has its own credentials.
			// examples/cron watches all namespaces, and would run the Tasks of other cells.
			if r.In.URL.Path == cronGroup+"/tasks" {
				r.Out.URL.Path = tasksPath(namespace)
			}
		},
		Transport: transport,
		ErrorLog:  silent,
	}}
	g.server = httptest.NewUnstartedServer(g)
	g.server.EnableHTTP2 = true
	g.server.Config.ErrorLog = silent
	g.server.Config.ConnContext = func(ctx context.Context, _ net.Conn) context.Context {
		return context.WithValue(ctx, openedKey{}, time.Now())
	}
	g.server.StartTLS()
	t.Cleanup(g.server.Close)
	return g
}

// issueKubeconfig writes the file for a client that reaches the gateway at addr. From now on only its token is valid.
func (g *gateway) issueKubeconfig(file, addr string) error {
	token := rand.Text()
	defer g.set(func() { g.token = token })
	return clientcmd.WriteToFile(clientcmdapi.Config{
		Clusters:       map[string]*clientcmdapi.Cluster{"gateway": {Server: "https://" + addr, CertificateAuthorityData: authorityOf(g.server)}},
		AuthInfos:      map[string]*clientcmdapi.AuthInfo{"operator": {Token: token}},
		Contexts:       map[string]*clientcmdapi.Context{"gateway": {Cluster: "gateway", AuthInfo: "operator"}},
		CurrentContext: "gateway",
	}, file)
}

func authorityOf(server *httptest.Server) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
}

func (g *gateway) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	hangsUntil, delay, status := g.faultsOf(r)
	if hangsUntil != nil {
		select {
		case <-hangsUntil:
		case <-r.Context().Done():
		}
	}
	if !sleep(r.Context(), delay) {
		return // as in the queue of a busy server: a request that its client has given up is not executed
	}
	if status == http.StatusTooManyRequests {
		w.Header().Set("Retry-After", "1")
	}
	if status != 0 {
		http.Error(w, "the gateway fails this request", status)
		return
	}
	if r.URL.Query().Has("watch") && strings.HasSuffix(r.URL.Path, "/configmaps") {
		defer g.endedWatches.Add(1)
	}
	g.apiServer.ServeHTTP(w, r)
}

// faultsOf returns the status 0 for a request that the API server gets.
func (g *gateway) faultsOf(r *http.Request) (hangsUntil <-chan struct{}, delay time.Duration, status int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	opened := r.Context().Value(openedKey{}).(time.Time)
	if opened.Before(g.hungAt) {
		hangsUntil = g.recovered
	}
	delay = g.delay
	if strings.HasSuffix(r.URL.Path, "/secrets") {
		delay += g.secretsDelay
		g.secretsDelay = 0 // An informer may need a second request, if the server cannot stream lists.
	}
	switch {
	case g.overload != nil:
		delay, status = g.overload()
	case g.hasNoServer:
		status = http.StatusServiceUnavailable
	case g.isThrottling && !slices.Contains([]string{"/livez", "/readyz", "/healthz"}, r.URL.Path):
		status = http.StatusTooManyRequests
	case opened.Before(g.brokenAt):
		status = http.StatusInternalServerError
	case r.Header.Get("Authorization") != "Bearer "+g.token:
		status = http.StatusUnauthorized
	case g.failEvery > 0 && strings.Contains(r.URL.Path, "/leases"):
		if g.leaseRequests++; g.leaseRequests%g.failEvery == 0 {
			status = http.StatusInternalServerError
		}
	}
	return hangsUntil, delay, status
}

// delaySecrets makes the next request for Secrets wait for d.
func (g *gateway) delaySecrets(d time.Duration) { g.set(func() { g.secretsDelay = d }) }

// loseServer answers every request with a 503.
func (g *gateway) loseServer() (end func()) {
	g.set(func() { g.hasNoServer = true })
	return func() { g.set(func() { g.hasNoServer = false }) }
}

// throttle answers with a 429. Like priority and fairness, it exempts probes and leaves open watches alone.
func (g *gateway) throttle() (end func()) {
	g.set(func() { g.isThrottling = true })
	return func() { g.set(func() { g.isThrottling = false }) }
}

// failOpenConnections answers with a 500 on the connections that are open now. New ones work.
func (g *gateway) failOpenConnections() (end func()) {
	g.set(func() { g.brokenAt = time.Now() })
	return func() { g.set(func() { g.brokenAt = time.Time{} }) }
}

// delayRequests makes each request wait for d before it is executed.
func (g *gateway) delayRequests(d time.Duration) (end func()) {
	g.set(func() { g.delay = d })
	return func() { g.set(func() { g.delay = 0 }) }
}

// failLeaseRequests answers every nth request for a Lease with a 500.
func (g *gateway) failLeaseRequests(n int) (end func()) {
	g.set(func() { g.failEvery = n })
	return func() { g.set(func() { g.failEvery = 0 }) }
}

// hangOpenConnections answers no request on the connections that are open now. New ones work.
func (g *gateway) hangOpenConnections() (end func()) {
	recovered := make(chan struct{})
	g.set(func() { g.hungAt, g.recovered = time.Now(), recovered })
	return func() { close(recovered) }
}

func (g *gateway) set(change func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	change()
}
