package shardctrl

import (
	"context"
	"maps"
	"strconv"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// A controller does not tell when the caches of all that it watches are filled, but it reconciles nothing before. So each Source
// sends a request of its own through the queue, which Reconciler takes out again.

const (
	probeNamespace = "shardctrl:probe" // No real namespace can have this name.

	// probeTimeout is the default CacheSyncTimeout. A reconciler around ours may swallow the probe.
	probeTimeout = 2 * time.Minute
)

// newProbe returns the request of a new Source. The caller holds s.mu.
func (s *Sharding) newProbe() (probe reconcile.Request) {
	probe.Namespace, probe.Name = probeNamespace, strconv.Itoa(len(s.reads))
	s.probes[probe] = make(chan struct{})
	return probe
}

// takeProbe reports whether request is a probe, and notes its arrival.
func (s *Sharding) takeProbe(request reconcile.Request) bool {
	if request.Namespace != probeNamespace {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if arrived := s.probes[request]; arrived != nil {
		close(arrived)
		delete(s.probes, request)
	}
	return true
}

func (s *Sharding) awaitControllers(ctx context.Context) {
	s.mu.Lock()
	probes, wraps := maps.Clone(s.probes), s.wraps
	s.mu.Unlock()
	if !wraps {
		return
	}
	timeout := time.After(probeTimeout)
	for _, arrived := range probes {
		select {
		case <-arrived:
		case <-ctx.Done():
		case <-timeout:
			log.FromContext(ctx).Info("Leading shards although a controller has not begun: Sharding.Reconciler must get all its requests")
			return
		}
	}
}
