package shardctrl

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	ctrlsource "sigs.k8s.io/controller-runtime/pkg/source"
)

// Source returns a source that enqueues all objects of a shard when this replica starts leading it. reader should be the manager's cache.
// list is an empty list of the objects' type, such as &corev1.ConfigMapList{}. opts can exclude objects: pass the controller's predicates
// with WithPredicates.
//
// The requests have a low priority, so that they do not delay object changes.
func (s *Sharding) Source(reader client.Reader, list client.ObjectList, opts ...client.ListOption) ctrlsource.Source {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reads = append(s.reads, func(ctx context.Context) error {
		return reader.List(ctx, list.DeepCopyObject().(client.ObjectList), append(slices.Clip(opts), client.Limit(1))...)
	})
	probe := s.newProbe()
	return ctrlsource.Func(func(ctx context.Context, queue workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
		src := &source{sharding: s, reader: reader, list: list, opts: opts, queue: queue, added: make(chan struct{}, 1), pending: make(map[int]bool)}
		s.mu.Lock()
		s.sources = append(s.sources, src)
		if s.wraps {
			queue.Add(probe)
		}
		for shard := range s.terms {
			src.add(shard)
		}
		s.mu.Unlock()
		go src.run(ctx)
		return nil
	})
}

// WithPredicates is an option for Source. It skips objects whose create event one of the predicates would drop.
func WithPredicates(predicates ...predicate.Predicate) client.ListOption {
	return filter{predicate.And(predicates...)}
}

type filter struct{ predicate.Predicate }

func (filter) ApplyToList(*client.ListOptions) {}

func (src *source) admits(object client.Object) bool {
	return !slices.ContainsFunc(src.opts, func(o client.ListOption) bool {
		f, ok := o.(filter)
		return ok && !f.Create(event.CreateEvent{Object: object, IsInInitialList: true})
	})
}

// remove forgets the source of a controller that has ended.
func (s *Sharding) remove(src *source) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sources = slices.DeleteFunc(s.sources, func(other *source) bool { return other == src })
}

// source is the source of one controller.
type source struct {
	sharding *Sharding
	reader   client.Reader
	list     client.ObjectList // list stays empty, and gives the type of the objects.
	opts     []client.ListOption
	queue    workqueue.TypedRateLimitingInterface[reconcile.Request]
	added    chan struct{} // added holds a token when shards were added.

	mu      sync.Mutex
	pending map[int]bool // The objects of these shards have yet to be enqueued.
}

// add adds a shard whose objects are to be enqueued.
func (src *source) add(shard int) {
	src.mu.Lock()
	defer src.mu.Unlock()
	src.pending[shard] = true
	select {
	case src.added <- struct{}{}:
	default:
	}
}

// take returns the shards that were added since the last time.
func (src *source) take() map[int]bool {
	src.mu.Lock()
	defer src.mu.Unlock()
	taken := src.pending
	src.pending = make(map[int]bool)
	return taken
}

// run enqueues objects until ctx ends. It lists the objects once for all shards that were added meanwhile, and retries errors.
func (src *source) run(ctx context.Context) {
	defer src.sharding.remove(src)
	for {
		select {
		case <-src.added:
		case <-ctx.Done():
			return
		}
		shards := src.take()
		retry(ctx, func(ctx context.Context) error { return src.enqueue(ctx, shards) })
	}
}

// retry calls read until it succeeds or ctx ends.
func retry(ctx context.Context, read func(context.Context) error) {
	backoff := wait.Backoff{Duration: 100 * time.Millisecond, Factor: 2, Steps: 8, Cap: 10 * time.Second}
	// The retry fails only when ctx ends.
	_ = backoff.DelayFunc().Until(ctx, true, true, func(ctx context.Context) (done bool, _ error) {
		err := read(ctx)
		if err != nil && ctx.Err() == nil {
			log.FromContext(ctx).Error(err, "Objects of new shards cannot be listed; trying again")
		}
		return err == nil, nil
	})
}

// enqueue requests all objects of these shards.
func (src *source) enqueue(ctx context.Context, shards map[int]bool) error {
	list := src.list.DeepCopyObject().(client.ObjectList)
	onlyRead := client.UnsafeDisableDeepCopy
	if err := src.reader.List(ctx, list, append(slices.Clip(src.opts), onlyRead)...); err != nil {
		return err
	}
	return meta.EachListItem(list, func(o runtime.Object) error {
		object, ok := o.(client.Object)
		if !ok {
			return fmt.Errorf("the list has a %T, which is not an object", o)
		}
		name := types.NamespacedName{Namespace: object.GetNamespace(), Name: object.GetName()}
		if shards[src.sharding.shardOf(name)] && src.admits(object) {
			src.request(name)
		}
		return nil
	})
}

// request enqueues an object with the priority that controller-runtime gives to the objects of its first list.
func (src *source) request(name types.NamespacedName) {
	request := reconcile.Request{NamespacedName: name}
	if q, ok := src.queue.(priorityqueue.PriorityQueue[reconcile.Request]); ok {
		q.AddWithOpts(priorityqueue.AddOpts{Priority: ptr.To(handler.LowPriority)}, request)
	} else {
		src.queue.Add(request)
	}
}
