//go:build newest

package clients

import (
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/redlock"
)

func init() {
	odd["AutoPipeline"] = func(t *testing.T, addr string) redlock.Node {
		ap, err := newClient(t, addr, func(*redis.Options) {}).AutoPipeline()
		must(t, err)
		t.Cleanup(func() { _ = ap.Close() })
		return ap
	}
}
