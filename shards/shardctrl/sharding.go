package shardctrl

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/shards"
)

// Sharding leads shards for one or more controllers. It is a Runnable: add either it or its Member to their manager. It is safe for
// concurrent use.
type Sharding struct {
	*shards.Member
	shards int

	mu      sync.Mutex
	terms   map[int]*term // Each shard that this replica leads has a term.
	sources []*source
	probes  map[reconcile.Request]chan struct{} // Each Source has a probe here until its controller works.
	wraps   bool                                // Reconciler was called.
	reads   []func(context.Context) error       // Each Source has a read, which returns when the cache is filled.
}

// New returns a Sharding, which leads nothing until it is started. An error names the invalid field and its value. Config.Work must be nil:
// the controllers do the work.
func New(cfg shards.Config) (*Sharding, error) {
	if cfg.Work != nil {
		return nil, errors.New("shardctrl: Config.Work is set: the controllers do the work")
	}
	s := &Sharding{shards: cfg.Shards, terms: make(map[int]*term), probes: make(map[reconcile.Request]chan struct{})}
	cfg.Work = s.lead
	var err error
	if s.Member, err = shards.New(cfg); err != nil {
		return nil, fmt.Errorf("shardctrl: %w", err)
	}
	return s, nil
}

// NeedLeaderElection returns true, as controllers do by default. If the manager elects a leader, that replica leads all shards,
// because only its controllers run.
func (s *Sharding) NeedLeaderElection() bool { return true }

// Unelected returns s as a Runnable that does not take part in the manager's leader election. Add it to the manager instead of s if the
// controllers that use s have NeedLeaderElection set to false.
func (s *Sharding) Unelected() manager.Runnable { return unelected{s} }

type unelected struct{ *Sharding }

func (unelected) NeedLeaderElection() bool { return false }

// Start leads shards until ctx ends. It first waits until the controllers of all Sources have synced their caches, so that the current
// leaders continue until this replica can reconcile. It returns the error of Member.Run.
func (s *Sharding) Start(ctx context.Context) error {
	s.mu.Lock()
	reads := slices.Clone(s.reads)
	s.mu.Unlock()
	for _, read := range reads {
		retry(ctx, read)
	}
	s.awaitControllers(ctx)
	return s.Run(ctx)
}

// term is one term of leading a shard.
type term struct {
	ctx     context.Context
	running sync.WaitGroup // running counts the reconciliations. None is added once the term has left Sharding.terms.
}

// lead enables the reconciliation of a shard until ctx ends. It returns when the last reconciliation has returned.
func (s *Sharding) lead(ctx context.Context, shard int) error {
	t := &term{ctx: ctx}
	s.mu.Lock()
	s.terms[shard] = t
	for _, source := range s.sources {
		source.add(shard)
	}
	s.mu.Unlock()

	<-ctx.Done()
	s.mu.Lock()
	delete(s.terms, shard)
	s.mu.Unlock()
	t.running.Wait()
	return nil
}

// shardOf returns the shard of an object.
func (s *Sharding) shardOf(name types.NamespacedName) int { return shards.For(name.String(), s.shards) }

// Predicate returns a predicate that drops events of objects whose shards other replicas lead.
func (s *Sharding) Predicate() predicate.Predicate {
	return predicate.NewPredicateFuncs(func(o client.Object) bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.terms[s.shardOf(client.ObjectKeyFromObject(o))] != nil
	})
}

// Reconciler returns a reconciler that calls r for objects whose shards this replica leads. It drops other requests, because the
// leader of their shard gets them too. It also drops the result of r if the shard was handed over or lost in the meantime.
func (s *Sharding) Reconciler(r reconcile.Reconciler) reconcile.Reconciler {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wraps = true
	return reconcile.Func(func(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
		if s.takeProbe(request) {
			return reconcile.Result{}, nil
		}
		t := s.begin(request)
		if t == nil {
			return reconcile.Result{}, nil
		}
		defer t.running.Done()
		ctx, cancel := t.join(ctx)
		defer cancel()
		result, err := r.Reconcile(ctx, request)
		if t.ctx.Err() != nil {
			return reconcile.Result{}, nil
		}
		return result, err
	})
}

// begin returns the term for a request, or nil if this replica does not lead the shard. The term waits until the reconciliation ends.
func (s *Sharding) begin(request reconcile.Request) *term {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.terms[s.shardOf(request.NamespacedName)]
	if t == nil || t.ctx.Err() != nil {
		return nil
	}
	t.running.Add(1)
	return t
}

// join returns ctx with the epoch of the term. It ends with the term as well.
func (t *term) join(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(t.ctx, func() { cancel(context.Cause(t.ctx)) })
	return candidate.With(ctx, candidate.From(t.ctx)), func() {
		stop()
		cancel(nil)
	}
}
