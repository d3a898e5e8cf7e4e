package redlock

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/internal/boottime"
	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// uptimeUnit is the precision of a server's uptime: a server that reports 3 seconds may have been up for just over 2.
const uptimeUnit = time.Second

// guard implements Config.RestartGuard. It asks a node that has just granted the lease of l how long its server has
// been up. If that is longer than the TTL, the node cannot have forgotten a lease that is still held, and guard calls
// then with nil. Otherwise it calls then with an error. It reads the uptime after the grant, so that it does not miss a
// restart between the two.
func (p *peer) guard(ctx context.Context, l *Lock, then func(err error)) {
	c := &transport.Command{Ctx: ctx, Node: p.index, Retryable: true}
	c.CallScript(wire.Uptime, []any{l.keyArg})
	c.Handler = transport.HandlerFunc(func(_ *transport.Command, v any, err error) { then(p.checkUptime(v, err, l.opts.expiry)) })
	p.Submit(c)
}

func (p *peer) checkUptime(v any, err error, ttl time.Duration) error {
	if err != nil {
		return guardError{fmt.Errorf("cannot read its uptime, see Config.RestartGuard: %w", transport.Uncertain(err))}
	}
	text, _ := v.(string)
	info := wire.ParseInfo(text)
	seconds, err := strconv.ParseInt(info["uptime_in_seconds"], 10, 32)
	if err != nil {
		return guardError{fmt.Errorf("its uptime is %q, not a whole number: see Config.RestartGuard", info["uptime_in_seconds"])}
	}
	up := time.Duration(seconds) * time.Second
	if !p.IsCluster() { // In a Cluster, a different run ID may be that of another primary.
		if since, seen := p.restarts.since(info.Server().RunID); seen {
			up = min(up, since) // A server measures its uptime by its wall clock, which may have been set forward.
		}
	}
	if up < ttl+uptimeUnit {
		return guardError{fmt.Errorf("it has been up for %v only and may have forgotten a lease that is still held: "+
			"it counts after %v, see Config.RestartGuard", up, ttl+uptimeUnit)}
	}
	return nil
}

// restarts records the restarts of a node that the manager has seen. It is safe for concurrent use.
type restarts struct {
	mu   sync.Mutex
	run  string           // run is the latest run ID of the server.
	seen boottime.Instant // That run was first seen at this time. The time is zero for the first run.
}

// since records which run of the server has answered. It returns how long ago that run was first seen, and reports
// false for the first run.
func (r *restarts) since(run string) (d time.Duration, restarted bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if run != r.run && r.run != "" {
		r.seen = boottime.Now()
	}
	r.run = run
	if r.seen == (boottime.Instant{}) {
		return 0, false
	}
	return r.seen.Elapsed(), true
}

// guardError says why the grant of a node does not count. The node did grant the lease. The error may wrap the answer
// to the question for the uptime, which must not be taken for the answer to the acquisition.
type guardError struct{ error }

func (e guardError) Unwrap() error { return e.error }

func isGuarded(err error) bool {
	var g guardError
	return errors.As(err, &g)
}
