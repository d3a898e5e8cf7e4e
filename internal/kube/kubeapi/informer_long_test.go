//go:build long || !race

package kubeapi

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
)

func TestInformerThatCannotCancelItsWatchDoesNotBackOff(t *testing.T) {
	for lasts := 5 * time.Second; lasts < 5*time.Minute; lasts += 31 * time.Second {
		synctest.Test(t, func(t *testing.T) {
			var server podServer
			cluster := listen(t, server.ServeHTTP)
			Install(cluster, true, logr.Discard().Info)
			defer runOldInformer(t, cluster)()
			server.isAway.Store(true)
			time.Sleep(lasts)
			server.isAway.Store(false)
			// The Monitor may replace the connection just as the server returns. That costs the informer its first back-off.
			if time.Sleep(4 * time.Second); server.watches.Load() != 1 {
				t.Errorf("4s after an outage of %v, %d watches are open", lasts, server.watches.Load())
			}
		})
	}
}
