package redlock

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"

	"github.com/ndyakov/go-redlock/internal/warning"
	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock/internal/quorum"
	"github.com/ndyakov/go-redlock/redlock/internal/schedule"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// Mode is the algorithm of a Manager.
type Mode int

const (
	ModeSingle  Mode = iota // One Redis grants a lease.
	ModeRedlock             // A majority of independent primaries grants a lease.
)

func (m Mode) String() string {
	if m == ModeRedlock {
		return "Redlock"
	}
	return "single"
}

// Manager creates Locks over one set of Redis nodes. It is safe for concurrent use.
type Manager struct {
	cfg       Config
	peers     []*peer
	schedule  schedule.Schedule
	queues    queues
	calls     calls
	leaseKeys leaseKeys
	admitted  chan struct{} // admitted is the semaphore of Witness.admit.
	events    *eventQueue   // events is nil without an Observer.

	doneChannels sync.Pool // The pool has empty channels for phase.done.

	ctx    context.Context // ctx ends when Close begins.
	cancel context.CancelFunc

	fenced  atomic.Bool  // NewLock has been called with fencing.
	logging atomic.Int32 // This many lines of logAside are not written yet.

	warnedOfPersistence, warnedOfID atomic.Bool
	warnings                        warning.Limit

	mu      sync.Mutex
	active  int           // This many operations and goroutines have not ended.
	closing bool          // Close has begun, so no operation may begin.
	closed  bool          // Close has stopped waiting, so spawn starts no goroutine.
	idle    chan struct{} // idle is closed when closing is set and active is 0.
}

// NewSingle returns a Manager over one logical Redis: a server, a Sentinel deployment, or a Cluster. It accepts one
// Config at most.
func NewSingle(node Node, cfg ...Config) (*Manager, error) {
	c, err := oneConfig(cfg)
	if err != nil {
		return nil, err
	}
	return newManager(c, []Node{node})
}

// NewRedlock returns a Manager over independent Redis primaries. Their number must be odd, and at least three. Replicas
// of one primary, several addresses of one server, and shards of one Cluster are not independent. It accepts one Config
// at most.
func NewRedlock(nodes []Node, cfg ...Config) (*Manager, error) {
	c, err := oneConfig(cfg)
	if err != nil {
		return nil, err
	}
	if len(nodes) == 1 {
		return nil, invalid("nodes", "1 node", "Redlock needs an odd number of at least three; for one there is NewSingle")
	}
	return newManager(c, nodes)
}

// New is NewWithConfig with the default Config.
//
// Deprecated: Use [NewSingle] or [NewRedlock], which name the algorithm and need no Config either. If the number of nodes comes from
// a setting, use [NewWithConfig].
func New(nodes ...Node) (*Manager, error) { return newManager(Config{}, nodes) }

// NewWithConfig is NewSingle for one node, and NewRedlock for more. Use it only if the number of nodes comes from a setting.
func NewWithConfig(cfg Config, nodes ...Node) (*Manager, error) { return newManager(cfg, nodes) }

func oneConfig(cfg []Config) (Config, error) {
	switch len(cfg) {
	case 0:
		return Config{}, nil
	case 1:
		return cfg[0], nil
	default:
		return Config{}, invalid("cfg", fmt.Sprintf("%d values", len(cfg)), "give one Config, or none")
	}
}

func newManager(cfg Config, nodes []Node) (*Manager, error) {
	if err := checkNodes(nodes); err != nil {
		return nil, err
	}
	if n := len(nodes); n%2 == 0 {
		return nil, invalid("nodes", fmt.Sprintf("%d nodes", n), "Redlock needs an odd number of at least three: "+
			"one more node than an odd number makes nothing safer")
	}
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	for i, n := range nodes {
		if cfg.ReplicaAcks > 0 && !transport.CanWait(n) {
			return nil, invalid(fmt.Sprintf("nodes[%d]", i), fmt.Sprintf("a %T", n),
				"Config.ReplicaAcks needs a *redis.Client or a *redis.ClusterClient")
		}
		if cfg.AddressTTL > 0 {
			if err := checkFollowsAddress(fmt.Sprintf("nodes[%d]", i), n); err != nil {
				return nil, err
			}
		}
	}
	m := &Manager{cfg: cfg, idle: make(chan struct{}), admitted: make(chan struct{}, maxAdmitted)}
	m.doneChannels.New = func() any { return make(chan struct{}, 1) }
	m.ctx, m.cancel = context.WithCancel(context.Background())
	if cfg.Observer != nil {
		m.events = &eventQueue{m: m, observer: cfg.Observer}
	}
	for i, n := range nodes {
		m.peers = append(m.peers, newPeer(m, i, n))
	}
	return m, nil
}

// Mode returns the algorithm of the Manager.
func (m *Manager) Mode() Mode {
	if len(m.peers) == 1 {
		return ModeSingle
	}
	return ModeRedlock
}

// Quorum returns the number of nodes that must agree.
func (m *Manager) Quorum() int { return quorum.Of(len(m.peers)) }

// Validity returns how long a lease with the given TTL is valid, from before the first command was sent: the TTL minus the clock drift
// allowance. It is negative if the TTL is too short.
func (m *Manager) Validity(ttl time.Duration) time.Duration {
	return quorum.Validity(ttl, 0, m.cfg.DriftFactor)
}

// NewLock returns a handle for leases at key. It does not use the network. TryLock and Lock report an invalid key or option. A handle holds
// one lease at a time.
func (m *Manager) NewLock(key string, opts ...LockOption) *Lock {
	l := &Lock{m: m, key: key, keyArg: key}
	l.reporter = m.newReporter(key)
	l.channelArg = wire.ReleaseChannel(key)
	l.opts.expiry, l.opts.attempts = m.cfg.Expiry, m.cfg.Attempts
	for i, o := range opts {
		if o == nil {
			l.invalid = invalid(fmt.Sprintf("opts[%d]", i), "nil", "leave it out")
			return l
		}
		o(&l.opts)
	}
	l.expiryArg = wire.Milliseconds(l.opts.expiry)
	l.invalid = m.checkOptions(key, &l.opts)
	if l.opts.counterKey != "" {
		m.fenced.Store(true)
	}
	return l
}

// Close shuts down the Manager. Operations in progress and waiting Locks return ErrClosed. An acquisition in progress is undone. Renewals
// stop, and held leases are left to expire: their Locks report the loss in time. The clients stay open, because they belong to the caller.
// Close may be called again.
//
// Close waits up to twice the OperationTimeout for in-flight commands, the Observer and the Logger. It returns an error if any of them is
// still busy then.
func (m *Manager) Close() error {
	m.mu.Lock()
	if !m.closing {
		m.closing = true
		if m.active == 0 {
			close(m.idle)
		}
	}
	m.mu.Unlock()
	m.cancel()
	timer := time.NewTimer(2 * m.cfg.OperationTimeout)
	defer timer.Stop()
	var err error
	select {
	case <-m.idle:
	case <-timer.C:
		err = fmt.Errorf("redlock: closing: after %v %s", 2*m.cfg.OperationTimeout, m.describeUnfinished())
	}
	m.mu.Lock()
	m.closed = true
	m.mu.Unlock()
	for _, p := range m.peers {
		p.Close()
	}
	return err
}

// Done returns a channel that is closed when Close is called. Use it to stop background work along with the Manager.
func (m *Manager) Done() <-chan struct{} { return m.ctx.Done() }

// describeUnfinished says what is still in progress when Close gives up.
func (m *Manager) describeUnfinished() string {
	if m.events.isBusy() {
		return "the Observer is still at work"
	}
	if m.logging.Load() > 0 {
		return "the Logger is still at work"
	}
	return "a client is still waiting for a node that does not answer"
}

// checkReady returns an error if the Manager is closed or ctx has ended.
func (m *Manager) checkReady(ctx context.Context) error {
	if m.ctx.Err() != nil {
		return ErrClosed
	}
	return ctx.Err()
}

// beginOperation makes Close wait for an operation, until the caller calls endOperation.
func (m *Manager) beginOperation(ctx context.Context) error {
	m.mu.Lock()
	if m.closing {
		m.mu.Unlock()
		return ErrClosed
	}
	m.active++
	m.mu.Unlock()
	if err := ctx.Err(); err != nil {
		m.endOperation()
		return err
	}
	return nil
}

func (m *Manager) endOperation() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.active--
	if m.closing && m.active == 0 {
		select {
		case <-m.idle:
		default:
			close(m.idle)
		}
	}
}

// spawn runs f in a goroutine, for which Close waits. It reports false, and does not run f, if the Manager is closed.
func (m *Manager) spawn(f func()) bool {
	m.mu.Lock()
	if m.closed {
		m.mu.Unlock()
		return false
	}
	m.active++
	m.mu.Unlock()
	go func() {
		defer m.endOperation()
		f()
	}()
	return true
}

// spawnReport is spawn, but it runs f also after Close: held leases still end then, and that is reported.
func (m *Manager) spawnReport(f func()) {
	if !m.spawn(f) {
		go f()
	}
}

// logAside logs in another goroutine, for which Close waits: a slow logger must not delay other leases.
func (m *Manager) logAside(log logr.Logger, message string, keysAndValues ...any) {
	if !log.Enabled() {
		return
	}
	m.logging.Add(1)
	m.spawnReport(func() {
		defer m.logging.Add(-1)
		log.Info(message, keysAndValues...)
	})
}
