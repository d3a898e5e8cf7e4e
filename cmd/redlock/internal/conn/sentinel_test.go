//go:build long

package conn

import (
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

func TestOneFrozenSentinelDoesNotPreventAConnection(t *testing.T) {
	d := redistest.StartSentinel(t)
	d.Sentinels()[0].Stop()
	url := "redis-sentinel://" + strings.Join(d.Addrs(), ",") + "?master_name=" + d.Name()
	f := flagsFor(3*time.Second, url)
	c, err := f.Open(t.Context(), logr.Discard())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := c.Manager.NewLock(redistest.Key(t)).TryLock(t.Context()); err != nil {
		t.Error(err)
	}
}
