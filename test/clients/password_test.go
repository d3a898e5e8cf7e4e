package clients

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/auth"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// ttl is the TTL of leases whose end a test waits for.
const ttl = 3 * time.Second

// user is the Redis user of the clients. Its password changes.
const user = "elector"

// vault provides the password to clients.
type vault struct {
	mu       sync.Mutex
	password string
	told     map[auth.CredentialsListener]struct{}
}

func newVault(password string) *vault {
	return &vault{password: password, told: make(map[auth.CredentialsListener]struct{})}
}

func (v *vault) get() auth.Credentials {
	v.mu.Lock()
	defer v.mu.Unlock()
	return auth.NewBasicCredentials(user, v.password)
}

// Subscribe notifies a client of every new password.
func (v *vault) Subscribe(l auth.CredentialsListener) (auth.Credentials, auth.UnsubscribeFunc, error) {
	v.mu.Lock()
	v.told[l] = struct{}{}
	v.mu.Unlock()
	return v.get(), func() error {
		v.mu.Lock()
		defer v.mu.Unlock()
		delete(v.told, l)
		return nil
	}, nil
}

func (v *vault) set(password string) {
	v.mu.Lock()
	v.password = password
	var told []auth.CredentialsListener
	for l := range v.told {
		told = append(told, l)
	}
	v.mu.Unlock()
	for _, l := range told {
		l.OnNext(v.get())
	}
}

// logins are the ways in which a client can get its password.
var logins = map[string]func(v *vault) setup{
	"asked for each connection": func(v *vault) setup {
		return withOptions(func(o *redis.Options) {
			o.CredentialsProviderContext = func(context.Context) (string, string, error) {
				name, password := v.get().BasicAuth()
				return name, password, nil
			}
		})
	},
	"notified of each change": func(v *vault) setup {
		return withOptions(func(o *redis.Options) { o.StreamingCredentialsProvider = v })
	},
}

// setPassword replaces the user's password on every server.
func (d *deployment) setPassword(t *testing.T, password string) {
	t.Helper()
	for _, s := range d.servers {
		must.Succeed(t, s.Client().ACLSetUser(t.Context(), user, "on", "resetpass", ">"+password, "allkeys", "allchannels", "+@all").Err())
	}
}

// disconnect closes all connections, so that clients must log in again.
func (d *deployment) disconnect() {
	for _, p := range d.proxies {
		p.Cut()
	}
}

// The servers get the new password before the clients, which are refused in between, for less than the lease's expiry. The lease
// is kept, and the waiter continues to wait.
func TestPasswordIsRotated(t *testing.T) {
	t.Parallel()
	const refusedFor = 5 * renewEvery
	for name, login := range logins {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			onOneAndThree(t, func(t *testing.T, d *deployment) {
				d.setPassword(t, "old")
				v := newVault("old")
				key := redistest.Key(t)
				wantLife(t, d.manager(t, login(v), patient), d.manager(t, login(v), patient), key, key+"-fence", func() {
					d.setPassword(t, "new")
					d.disconnect()
					time.Sleep(refusedFor)
					v.set("new")
				})
			})
		})
	}
}

func wantRefused(t *testing.T, err error) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), "WRONGPASS") || strings.Contains(err.Error(), "old") {
		t.Errorf("the error does not say that the password is refused, or shows it: %v", err)
	}
}
