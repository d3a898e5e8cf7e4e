package clients

import (
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// While a majority of clients works, no lease is affected.
func TestClosedClientOfOneServer(t *testing.T) {
	t.Parallel()
	d := start(t, 3)
	plain := withOptions(func(*redis.Options) {})
	closed := newClient(t, d.proxies[0].Addr(), func(*redis.Options) {})
	m := newManager(t, patient, closed, plain(t, d.proxies[1].Addr()), plain(t, d.proxies[2].Addr()))
	key := redistest.Key(t)
	wantLife(t, m, d.manager(t, plain, patient), key, key+"-fence", func() { must.Succeed(t, closed.Close()) })
	d.wantFree(t, key, expiry+soon)
}
