package connect

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

// wantAdvice checks that err has the advice once, on one line, without other advice or the password.
func wantAdvice(t *testing.T, err error, advice string) {
	t.Helper()
	if err == nil || strings.Count(err.Error(), advice) != 1 {
		t.Fatalf("the error is %v, want one with %q", err, advice)
	}
	for _, unwanted := range []string{"tulip", "\n", "leases need", "check the user", "somebody else"} {
		if strings.Contains(err.Error(), unwanted) {
			t.Errorf("the error contains %q: %v", unwanted, err)
		}
	}
}

func TestSentinelErrorsNameTheSetting(t *testing.T) {
	t.Parallel()
	d := redistest.StartSentinel(t)
	plain, guarded, down := d.Addrs()[0], d.Addrs()[1], redistest.NewProxy(t, d.Addrs()[2])
	down.Refuse()
	d.Sentinels()[1].RefusePassword("default", "tulip")
	withoutHello := redistest.Start(t, redistest.WithArgs("--rename-command", "HELLO", "x")).Addr()
	url := func(hosts string) string { return "redis-sentinel://" + hosts + "?master_name=" + d.Name() }
	const wrongName = "set master_name in connect.Config.Addresses"
	asSentinel := "set connect.Config.Addresses to redis-sentinel://" + plain + "?master_name=NAME"
	patient := redlock.Config{OperationTimeout: time.Minute, Expiry: time.Hour, Attempts: 1}

	for name, c := range map[string]struct {
		config          Config
		address, advice string
	}{
		"no password":                  {Config{Password: "tulip"}, url(guarded), "set REDLOCK_SENTINEL_PASSWORD"},
		"wrong password":               {Config{SentinelPassword: "tulip"}, url(guarded), "check REDLOCK_SENTINEL_PASSWORD"},
		"wrong password file":          {Config{SentinelPasswordFile: write(t, "tulip")}, url(guarded), "check connect.Config.SentinelPasswordFile"},
		"wrong name":                   {Config{}, url(plain+","+d.Addrs()[2]) + "x", wrongName},
		"wrong name, one is down":      {Config{}, url(down.Addr()+","+plain) + "x", wrongName},
		"server as Sentinel":           {Config{}, url(d.Servers()[0].Addr()), "not a Sentinel: in connect.Config.Addresses"},
		"server that quotes the login": {Config{SentinelPassword: "tulip"}, url(withoutHello), ""},
		"Sentinel as server":           {Config{}, "redis://:tulip@" + plain, asSentinel},
		"Sentinel with a database":     {Config{}, "redis://" + plain + "/1", asSentinel},
		"Sentinel as Cluster":          {Config{}, "redis-cluster://" + plain, asSentinel},
	} {
		t.Run(name, func(t *testing.T) {
			c.config.Addresses, c.config.Manager = []string{c.address}, patient
			conn, err := Open(c.config)
			must.Succeed(t, err)
			defer conn.Close()
			if c.advice == "" {
				wantAdvice(t, conn.Nodes[0].Client.Ping(t.Context()).Err(), "unknown command hello")
				return
			}
			for range freeRefusals + 2 { // A throttled login gets the same advice.
				err := tryLock(t, conn)
				wantAdvice(t, err, c.advice)
				if !errors.Is(err, redlock.ErrNotAcquired) {
					t.Errorf("the error is not ErrNotAcquired: %v", err)
				}
			}
			pipe := conn.Nodes[0].Client.Pipeline()
			pipe.Get(t.Context(), "key")
			_, err = pipe.Exec(t.Context())
			wantAdvice(t, err, c.advice)
			isAuthError := redis.HasErrorPrefix(err, "NOAUTH") || redis.HasErrorPrefix(err, "WRONGPASS")
			if errors.Is(err, redis.Nil) || isAuthError != strings.Contains(name, "password") {
				t.Errorf("the error is of the wrong kind: %v", err)
			}
		})
	}

	t.Run("a password that is not required does no harm", func(t *testing.T) {
		conn := open(t, Config{SentinelPassword: "tulip"}, url(plain))
		wait.ForSuccess(t, "a lock is acquired", func() error { return tryLock(t, conn) })
	})

	t.Run("a wrong name in the user's own client is not a held lock", func(t *testing.T) {
		client := redis.NewFailoverClient(&redis.FailoverOptions{
			MasterName: "x", SentinelAddrs: []string{plain}, DialerRetries: 1, DialTimeout: time.Minute, ReadTimeout: time.Minute,
		})
		defer client.Close()
		m, err := redlock.NewSingle(client, patient)
		must.Succeed(t, err)
		defer m.Close()
		wantAdvice(t, m.NewLock("key").TryLock(t.Context()), "MasterName")
	})
}

func TestRejectedLoginAtTheSentinelPortSuggestsASentinel(t *testing.T) {
	t.Parallel()
	advisor := new(Config).newSentinelAdvisor(address{hosts: []string{"redis:26379"}, tls: true})
	ping, rejected := redis.NewCmd(t.Context(), "ping"), refusal("WRONGPASS invalid username-password pair")
	wantAdvice(t, advisor.explainCommand(ping, rejected), "rediss-sentinel://redis:26379?master_name=NAME")

	advisor.recordHello(map[string]any{"mode": "standalone"})
	if err := advisor.explainCommand(ping, rejected); err.Error() != rejected.Error() {
		t.Errorf("a known data server gets advice: %v", err)
	}
}
