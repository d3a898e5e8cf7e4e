package main

import (
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/hack/bench/contender"
	"github.com/ndyakov/go-redlock/hack/bench/servers"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

func start(t *testing.T, kind servers.StoreKind) *servers.Store {
	t.Helper()
	store, err := servers.StartStore(t.Context(), kind)
	must.Succeed(t, err)
	t.Cleanup(store.Close)
	return store
}

func open(t *testing.T, name string, s contender.Settings) contender.Session {
	t.Helper()
	session, err := contender.Open(name, s)
	must.Succeed(t, err)
	t.Cleanup(func() { must.Succeed(t, session.Close()) })
	return session
}

func TestContendersExclude(t *testing.T) {
	settings := contender.Settings{Addr: start(t, servers.PlainRedis).Addr, TTL: time.Minute}
	for _, name := range append([]string{contender.Floor, contender.OursFenced}, contender.Libraries...) {
		a, b := open(t, name, settings).Mutex("same"), open(t, name, settings).Mutex("same")
		must.Succeed(t, a.TryLock(t.Context()))
		if b.TryLock(t.Context()) == nil {
			t.Errorf("%s: two hold the same lease", name)
		}
		must.Succeed(t, a.Unlock(t.Context()))
		must.Succeed(t, b.TryLock(t.Context()))
		must.Succeed(t, b.Unlock(t.Context()))
	}
}

func TestRedlocksExcludeWhileANodeIsSilent(t *testing.T) {
	settings := contender.Settings{Nodes: start(t, servers.RedlockWithASilentNode).Nodes, TTL: 10 * time.Second}
	for _, name := range contender.Redlocks {
		a, b := open(t, name, settings).Mutex(name), open(t, name, settings).Mutex(name)
		must.Succeed(t, a.TryLock(t.Context()))
		if b.TryLock(t.Context()) == nil {
			t.Errorf("%s: two hold the same lease", name)
		}
		must.Succeed(t, a.Unlock(t.Context()))
		must.Succeed(t, b.TryLock(t.Context()))
	}
}
