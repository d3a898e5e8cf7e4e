//go:build long || !race

package redlock

import (
	"strconv"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
)

// If a dial was refused, no command arrived.
func TestRefusedConnectionsNeedNoRelease(t *testing.T) {
	withPendingReleases(t, func(t *testing.T, m *Manager, _ *miniredis.Miniredis, link *bubble.Link, pending func() int) {
		lockAndUnlock(t, m, "warm")
		link.Cut()
		for i := range 500 {
			lockAndUnlock(t, m, strconv.Itoa(i))
		}
		time.Sleep(10 * time.Second)
		if n := pending(); n > 10 { // on connections that were there when the link was cut
			t.Errorf("%d pending", n)
		}
	})
}
