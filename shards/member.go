package shards

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/go-logr/logr"
	"k8s.io/klog/v2"

	"github.com/ndyakov/go-redlock/internal/shardgroup"
)

// Member is one member of a group. It is safe for concurrent use.
type Member struct {
	cfg        Config
	group      string // group is the Redis key of the list of members.
	logger     logr.Logger
	metrics    *metrics
	candidates []*shardElection // Each shard has its election at its index.
	wake       chan struct{}    // wake holds a token when a candidate has changed.
	running    atomic.Bool
	failures   *failures

	mu   sync.Mutex
	view view // view is the latest view that the session has published.
}

// New returns a Member, which does nothing until Run. An error names the invalid field and its value.
func New(cfg Config) (*Member, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	cfg = cfg.withDefaults()
	m := &Member{
		cfg:        cfg,
		group:      shardgroup.Key(cfg.Namespace, cfg.Name),
		logger:     cfg.Logger.WithValues("group", klog.KRef(cfg.Namespace, cfg.Name), "identity", cfg.Identity),
		candidates: make([]*shardElection, cfg.Shards),
		wake:       make(chan struct{}, 1),
		failures:   newFailures(cfg.LeaseDuration),
	}
	for shard := range m.candidates {
		var err error
		if m.candidates[shard], err = newShardElection(m, shard); err != nil {
			return nil, fmt.Errorf("shards: %w", err)
		}
	}
	m.metrics = newMetrics(m)
	return m, nil
}

// Run creates a Member and runs it until ctx is cancelled. See Member.Run.
func Run(ctx context.Context, cfg Config) error {
	m, err := New(cfg)
	if err != nil {
		return err
	}
	return m.Run(ctx)
}

// Run joins the group until ctx is cancelled. It leads the shards assigned to this member, and calls Work for each.
//
// It returns nil once ctx is cancelled, all Work has returned, and the shards are released. It returns an error if the Manager is
// closed, the Member is already running, or Config.Registerer rejects the metrics. It retries after Redis errors. Run may be called
// again after it returns.
func (m *Member) Run(ctx context.Context) error {
	if !m.running.CompareAndSwap(false, true) {
		return fmt.Errorf("shards %s/%s: the member is already running", m.cfg.Namespace, m.cfg.Name)
	}
	defer m.running.Store(false)
	if m.cfg.Registerer != nil {
		if err := m.cfg.Registerer.Register(m.metrics); err != nil {
			return fmt.Errorf("shards %s/%s: Config.Registerer rejects the metrics: %w", m.cfg.Namespace, m.cfg.Name, err)
		}
		defer m.cfg.Registerer.Unregister(m.metrics)
	}
	return newSession(m).run(ctx)
}

// Start calls Run, so that a Member can be added to a controller-runtime manager.
func (m *Member) Start(ctx context.Context) error { return m.Run(ctx) }

// NeedLeaderElection returns false, so that controller-runtime runs the Member on every replica.
func (m *Member) NeedLeaderElection() bool { return false }

// Check is a health check. It fails if Work or OnRevoked still runs one LeaseDuration after its shard was lost, or after
// Config.StopTimeout.
func (m *Member) Check(r *http.Request) error {
	var failed []error
	for _, c := range m.candidates {
		failed = append(failed, c.elector.Check(r))
	}
	return errors.Join(failed...)
}

// notify puts a token into a channel, unless it has one.
func notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
