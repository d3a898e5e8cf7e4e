package redlock_test

import (
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestAddressTTLBlocksOnlyALeaseThatIsNotReleased(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		const blocked = (15 + 5 + 30) * time.Second
		contender := func() (l *redlock.Lock, crash func()) {
			link := bubble.NewLink(w[0])
			client := link.Client(t, func(o *redis.Options) { o.ConnMaxLifetime = 5 * time.Second })
			l, _ = delayed(manager(t, []redlock.Node{client}, redlock.Config{Expiry: 15 * time.Second, AddressTTL: 30 * time.Second}))
			return l, link.Cut
		}
		a, crashA := contender()
		b, crashB := contender()
		c, _ := contender()
		wantLockAfter(t, c, blocked) // an empty server may be a new one
		mustRelease(t, c)
		wantLockAfter(t, c, 0)
		must.Succeed(t, c.UnlockAfter(t.Context(), time.Second))
		wantLockAfter(t, a, time.Second)

		crashA()
		wantLockAfter(t, b, blocked)
		time.Sleep(5 * time.Second)
		must.Succeed(t, b.Extend(t.Context(), 15*time.Second))
		crashB()
		wantLockAfter(t, c, blocked)
	})
}

func TestAddressTTLNeedsAClientThatDialsAgain(t *testing.T) {
	for want, client := range map[string]redis.UniversalClient{
		"ConnMaxLifetime is 0s":   redis.NewClient(&redis.Options{Addr: "127.0.0.1:1"}),
		"ConnMaxLifetime is 1m0s": redis.NewClient(&redis.Options{Addr: "127.0.0.1:1", ConnMaxLifetime: time.Minute}),
		"for Sentinel":            redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "m", ConnMaxLifetime: time.Second}),
		"or a Cluster":            redis.NewClusterClient(&redis.ClusterOptions{ConnMaxLifetime: time.Second}),
	} {
		if _, err := redlock.NewSingle(client, redlock.Config{AddressTTL: time.Second}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the error is %v, want %q", err, want)
		}
		must.Succeed(t, client.Close())
	}
}
