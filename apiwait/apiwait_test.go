package apiwait

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
	"k8s.io/client-go/rest"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

// internal/kube/kubeapi tests the waiting in virtual time, and test/baddays tests it on real servers.

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// server answers every request with the same status.
type server struct{ status atomic.Int32 }

func (s *server) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: int(s.status.Load()), Body: http.NoBody}, nil
}

func TestLivenessFailsForARevokedTokenButNotInAnOutage(t *testing.T) {
	for status, mustRestart := range map[int32]bool{http.StatusUnauthorized: true, http.StatusServiceUnavailable: false} {
		synctest.Test(t, func(t *testing.T) {
			var s server
			s.status.Store(http.StatusOK)
			api := Enable(&rest.Config{Host: "https://api", BearerToken: "secret", Transport: &s})
			must.Succeed(t, api.Check(t.Context()))

			s.status.Store(status)
			for range 6 {
				must.Succeed(t, api.Liveness(nil))
				time.Sleep(2 * time.Second)
				if err := api.Check(t.Context()); err == nil || strings.Contains(err.Error(), "secret") {
					t.Errorf("with status %d, Check returns %v", status, err)
				}
			}
			if err := api.Liveness(nil); (err != nil) != mustRestart {
				t.Errorf("after 10s of status %d, Liveness returns %v", status, err)
			}
		})
	}
}
