package connect

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock"
)

// refusedInterval is the pause before INFO is sent again to a server that has refused it. Each refusal adds an entry to the ACL log.
const refusedInterval = 10 * time.Minute

// tracker keeps a client connected to the server that its address currently leads to. go-redis never redials a busy connection, so the
// client would otherwise stay with a former primary that is still running.
//
// Each connection asks at its login which server it has reached. From time to time the tracker opens a connection of its own, and closes
// the connections that lead to another server. It closes them only after a primary has answered. So a failure of DNS, a full server or a
// wrong password does no harm while the old connections work.
type tracker struct {
	dialer *dialer
	client *redis.Client
	// options are the client's options without the tracker's Dialer and OnConnect.
	options redis.Options
	log     logr.Logger
	pacer   *pacer
	conns   connections

	// refusedAt is when the server last refused INFO.
	refusedAt atomic.Pointer[time.Time]
}

// newTracker returns a tracker with a new client.
func newTracker(o *redis.Options, d *dialer, manager redlock.Config) *tracker {
	checkTimeout := lookupTimeout
	if timeout := manager.OperationTimeout; timeout > 0 {
		checkTimeout = min(checkTimeout, timeout/5*2) // A command keeps more than half of its timeout.
	}
	t := &tracker{dialer: d, options: *o, log: manager.Logger, pacer: newPacer(checkTimeout)}
	o.Dialer, o.OnConnect = t.dial, t.onLogin
	t.client = redis.NewClient(o)
	t.client.AddHook(t.pacer)
	return t
}

func (t *tracker) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := t.dialer.dial(ctx, network, addr)
	if err == nil {
		t.conns.add(conn)
	}
	return conn, err
}

// onLogin is the OnConnect of the client.
func (t *tracker) onLogin(ctx context.Context, conn *redis.Conn) error {
	info, err := t.askInfo(ctx, conn.Process)
	if err == nil && t.conns.recordLogin(info.Server()) {
		t.pacer.request()
	}
	return err
}

// askInfo sends INFO. If the server refuses the command, the result is empty. An error means that the connection has failed.
func (t *tracker) askInfo(ctx context.Context, send redis.ProcessHook) (wire.Info, error) {
	if !t.mayAskInfo() {
		return nil, nil
	}
	info := redis.NewStringCmd(ctx, "info")
	err := sendOnce(ctx, send, info)
	if isRefusal(err) || err != nil && !errors.As(err, new(redis.Error)) {
		return nil, err
	}
	if redis.HasErrorPrefix(err, "NOPERM") {
		now := time.Now()
		t.refusedAt.Store(&now)
	}
	return wire.ParseInfo(info.Val()), nil
}

func (t *tracker) mayAskInfo() bool {
	at := t.refusedAt.Load()
	return at == nil || time.Since(*at) >= refusedInterval
}

// startTrackers runs the trackers until the Manager is closed. The trackers do not rely on Connection.Close, because a program may close
// the Manager and the clients directly.
func startTrackers(trackers []*tracker, closed <-chan struct{}) (wait func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		<-closed
		cancel()
	})
	for _, t := range trackers {
		check := func(admit func()) {
			if len(t.conns.open()) == 0 { // The command dials, and its timeout has no room for two logins.
				admit()
			}
			t.check(ctx)
		}
		running.Go(func() { t.pacer.run(ctx, check, t.conns.loggedInAt) })
	}
	return running.Wait
}

// check closes the connections to a server that the address no longer leads to.
func (t *tracker) check(ctx context.Context) {
	stale := t.findStale(ctx)
	if len(stale) > 0 {
		t.log.Info("The address leads to another primary: leaving the old one", "redis", t.dialer.String())
	}
	for _, conn := range stale {
		_ = conn.Close()
	}
}

// findStale returns the connections to a server that the address no longer leads to. It compares server IDs, because a proxy or a Service
// keeps its IP in a failover. It compares IPs only if the server reports no ID.
func (t *tracker) findStale(ctx context.Context) (stale []net.Conn) {
	open := t.conns.open()
	switch {
	case len(open) == 0 && t.dialer.ips.get(t.options.Addr) == "":
		// Neither a connection nor a known IP can lead to a former primary.
	case len(open) == 0, t.knowsServer(ctx):
		t.connectAnew(ctx, func(c *redis.Client) {
			if info, _ := t.askInfo(ctx, c.Process); !info.IsReplica() && info.Server().HasID() {
				stale = t.conns.takeStale(info.Server())
			}
		})
	case t.hasLostAnIP(ctx, open):
		t.connectAnew(ctx, func(c *redis.Client) {
			if isPrimary(ctx, c) {
				stale = open
			}
		})
	}
	return stale
}

// knowsServer reports whether the client's server reports its ID. It asks again if the ID is unknown, because the Redis user may have been
// granted INFO since the login.
func (t *tracker) knowsServer(ctx context.Context) bool {
	if !t.conns.hasID() {
		ctx, cancel := context.WithTimeout(ctx, t.options.ReadTimeout)
		defer cancel()
		if info, _ := t.askInfo(ctx, t.client.Process); info.Server().HasID() {
			t.conns.recordLogin(info.Server()) // This answer stands in for a login that has not told the ID.
		}
	}
	return t.conns.hasID() && t.mayAskInfo()
}

// isPrimary reports whether a server accepts this client and is not a replica. The Redis user needs only the right to PING.
func isPrimary(ctx context.Context, c *redis.Client) bool {
	pipe := c.Pipeline()
	ping, hello := pipe.Ping(ctx), pipe.Hello(ctx, 3, "", "", "")
	_, _ = pipe.Exec(ctx) // A failed command has an empty value.
	role, _ := hello.Val()["role"].(string)
	return ping.Val() == "PONG" && !wire.IsReplicaRole(role)
}

// hasLostAnIP reports whether one of the connections is to an IP that the host no longer has.
func (t *tracker) hasLostAnIP(ctx context.Context, conns []net.Conn) bool {
	ctx, cancel := context.WithTimeout(ctx, t.options.DialTimeout)
	defer cancel()
	host, _, _ := net.SplitHostPort(t.options.Addr)
	if isIP(host) || host == "" {
		return false
	}
	ips, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	return err == nil && slices.ContainsFunc(conns, func(conn net.Conn) bool {
		remote := conn.RemoteAddr().(*net.TCPAddr).AddrPort().Addr().Unmap()
		return !slices.ContainsFunc(ips, func(ip netip.Addr) bool { return ip.Unmap() == remote })
	})
}

// connectAnew calls use with a client of the server that the address leads to now. It does nothing if that server is unreachable.
// It also updates the known IP, to which the client falls back when a lookup is slow.
func (t *tracker) connectAnew(ctx context.Context, use func(*redis.Client)) {
	conn, err := t.dialer.open(ctx, t.options.Addr, t.dialer.timeout, t.dialer.ips.dialAfterLookup)
	if err != nil {
		return
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	o := t.options
	o.MaxRetries, o.Dialer = -1, func(context.Context, string, string) (net.Conn, error) { return conn, nil }
	client := redis.NewClient(&o)
	defer client.Close()
	client.AddHook(t.dialer.handshake())
	use(client)
}
