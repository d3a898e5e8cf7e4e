package orlease

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/alicebob/miniredis/v2/server"
	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
)

// redisNode is one address of Redis. The server behind it changes, and need not be the same for all Pods.
type redisNode struct {
	t       *testing.T
	refused atomic.Pointer[string] // a command

	mu      sync.Mutex
	primary *miniredis.Miniredis   // the latest
	routes  []*miniredis.Miniredis // by Pod
	links   [][]*bubble.Link       // by Pod, one for each connection
}

func newRedisNode(t *testing.T, pods int) *redisNode {
	n := &redisNode{t: t, routes: make([]*miniredis.Miniredis, pods), links: make([][]*bubble.Link, pods)}
	n.replace(n.newServer(false), nil)
	return n
}

// newServer starts an empty server with what miniredis lacks: IDs of its own.
func (n *redisNode) newServer(promoted bool) *miniredis.Miniredis {
	m, _ := bubble.Redis(n.t)
	offset := -1
	if promoted {
		offset = 1
	}
	info := fmt.Sprintf("run_id:%040x\r\nmaster_replid:%040x\r\nsecond_repl_offset:%d\r\n", rand.Uint64(), rand.Uint64(), offset)
	m.Server().SetPreHook(func(p *server.Peer, command string, _ ...string) bool {
		if refused := n.refused.Load(); refused != nil && command == *refused {
			p.WriteError("OOM command not allowed when used memory > 'maxmemory'.")
			return true
		}
		if command == "INFO" {
			p.WriteBulk(info)
		}
		return command == "INFO"
	})
	return m
}

// newReplica returns a promoted server with the leases and counters that the primary has now.
func (n *redisNode) newReplica() *miniredis.Miniredis {
	from, to := n.current(), n.newServer(true)
	for _, key := range from.Keys() {
		if value, err := from.Get(key); err == nil { // the others are no strings, and decide nothing
			_ = to.Set(key, value)
			if ttl := from.TTL(key); ttl > 0 {
				to.SetTTL(key, ttl)
			}
		}
	}
	return to
}

func (n *redisNode) current() *miniredis.Miniredis {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.primary
}

// replace makes a server the primary, and moves all Pods there but those that stay.
func (n *redisNode) replace(primary *miniredis.Miniredis, stay []int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.primary = primary
	for pod, route := range n.routes {
		if route != primary && !slices.Contains(stay, pod) {
			n.routes[pod] = primary
			n.disconnectLocked(pod)
		}
	}
}

// disconnect breaks the connections of some Pods. What they have sent still arrives.
func (n *redisNode) disconnect(pods ...int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, pod := range pods {
		n.disconnectLocked(pod)
	}
}

func (n *redisNode) disconnectLocked(pod int) {
	for _, l := range n.links[pod] {
		l.Reset()
	}
	n.links[pod] = nil
}

func (n *redisNode) dial(ctx context.Context, pod int, arrival func(bubble.Direction) time.Time) (net.Conn, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := bubble.NewLink(n.routes[pod])
	l.Fate = func(d bubble.Direction) (time.Time, bool) { return arrival(d), false }
	n.links[pod] = append(n.links[pod], l)
	return l.Dial(ctx)
}

// strikeRedis executes a fault of Redis. It returns when nothing is left to do.
func (w *world) strikeRedis(s strike) {
	var nodes sync.WaitGroup
	for _, n := range w.redis[s.spared:] {
		nodes.Go(func() { n.suffer(s) })
	}
	nodes.Wait()
}

func (n *redisNode) suffer(s strike) {
	switch s.kind {
	case redisAway:
		n.disconnect(s.pods...)
	case redisFlush:
		n.current().FlushAll()
	case redisDamaged:
		damage(n.current(), s.detail)
	case redisRefuses:
		n.refused.Store(&s.detail)
		time.Sleep(s.lasts)
		n.refused.Store(nil)
	case redisRestart:
		n.replace(n.newServer(false), nil)
	case redisFailover: // the replica misses what the primary confirms in its last moments
		replica := n.newReplica()
		time.Sleep(s.lasts / 2)
		n.replace(replica, nil)
	case twoPrimaries:
		n.replace(n.newReplica(), s.pods)
		time.Sleep(s.lasts)
		n.replace(n.current(), nil)
	}
}

// refuses reports whether a strike keeps new connections from a node at this time.
func (s strike) refuses(node int, now time.Duration) bool {
	isDown := s.kind == redisAway || s.kind == redisRestart || s.kind == redisFailover && now >= s.from+s.lasts/2
	return isDown && node >= s.spared
}

// redisClient returns the process's client of a node.
func (p *process) redisClient(node int) *redis.Client {
	o := bubble.Options(func(ctx context.Context) (net.Conn, error) {
		refuses := func(s strike) bool { return s.refuses(node, p.w.now()) }
		if p.isDead() || slices.ContainsFunc(p.w.strikesOn(p.index), refuses) {
			return nil, &net.OpError{Op: "dial", Net: "sim", Err: errRefused}
		}
		return p.w.redis[node].dial(ctx, p.index, func(d bubble.Direction) time.Time { return p.arrival(node, d) })
	})
	o.ReadBufferSize, o.WriteBufferSize = 1<<10, 1<<10
	if p.w.plan.addressTTL > 0 {
		o.ConnMaxLifetime = 5 * time.Second
	}
	return redis.NewClient(o)
}

// arrival decides when data arrives that is sent now, to or from a node.
func (p *process) arrival(node int, d bubble.Direction) time.Time {
	at := p.w.now() + p.w.latency(p.index, 1+node)
	for _, s := range p.w.strikesOn(p.index) {
		switch {
		case node < s.spared:
		case s.kind == redisSilent:
			at = max(at, s.to)
		case s.kind == redisSlow && d == bubble.ToServer:
			at += s.request
		case s.kind == redisSlow:
			at += s.answer
		}
	}
	return p.w.begin.Add(at)
}
