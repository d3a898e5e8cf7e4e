package kubeapi

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/client-go/rest"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	"k8s.io/utils/ptr"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

// test/envtest has the same faults with client-go's real plugin, and a real API server.

// plugin gives each request a token, above our transport. Like a credential plugin, it ignores the request's context.
type plugin struct {
	token func() string
	next  http.RoundTripper
}

func (p plugin) Login() error { return nil }

func (p plugin) WrapTransport(next http.RoundTripper) http.RoundTripper { return plugin{p.token, next} }

func (p plugin) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("Authorization", "Bearer "+p.token())
	return p.next.RoundTrip(r)
}

// plugins counts the names in use, because client-go registers each only once.
var plugins atomic.Int32

func usePlugin(t *testing.T, cluster *rest.Config, token func() string) {
	name := fmt.Sprint("plugin-", plugins.Add(1))
	cluster.AuthProvider = &clientcmdapi.AuthProviderConfig{Name: name}
	must.Succeed(t, rest.RegisterAuthProviderPlugin(name,
		func(string, map[string]string, rest.AuthProviderConfigPersister) (rest.AuthProvider, error) {
			return plugin{token: token}, nil
		}))
}

func TestPluginThatHangsHoldsOneProbeAndNoInformer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hangs atomic.Bool
		var callers atomic.Int32
		cluster := serve(t, func(http.ResponseWriter, *http.Request) {})
		usePlugin(t, cluster, func() string {
			if hangs.Load() {
				callers.Add(1)
				time.Sleep(10 * time.Minute)
			}
			return "token"
		})
		m := Install(cluster, true, logr.Discard().Info)
		answer, err := must.Get(rest.HTTPClientFor(cluster)).Get(cluster.Host + "/api/v1/pods?watch=true&allowWatchBookmarks=true")
		must.Succeed(t, err)

		hangs.Store(true)
		if time.Sleep(time.Minute); m.Check(t.Context()) == nil || callers.Load() != 1 {
			t.Errorf("the check passes, or %d probes wait for the plugin", callers.Load())
		}
		begin := time.Now()
		if _ = answer.Body.Close(); time.Since(begin) > 0 {
			t.Errorf("the last watch needs %v to close", time.Since(begin))
		}
		hangs.Store(false)
		time.Sleep(time.Hour)
		must.Succeed(t, m.Check(t.Context()))
	})
}

func TestFailureOfLivezIsDoubtedWithTheCurrentToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var token atomic.Pointer[string]
		token.Store(ptr.To("old"))
		cluster := serve(t, func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.Header.Get("Authorization") != "Bearer "+*token.Load():
				w.WriteHeader(http.StatusUnauthorized)
			case r.URL.Path == "/livez":
				w.WriteHeader(http.StatusInternalServerError)
			}
		})
		usePlugin(t, cluster, func() string { return *token.Load() })
		m := Install(cluster, true, logr.Discard().Info)
		ended := openWatches(t, cluster, 1)

		token.Store(ptr.To("new"))
		for range 30 {
			time.Sleep(time.Second)
			must.Succeed(t, m.Check(t.Context()))
		}
		if ended.Load() != 0 {
			t.Error("the watch has ended")
		}
	})
}
