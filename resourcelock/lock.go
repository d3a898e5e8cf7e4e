package resourcelock

import (
	"context"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/internal/kube/kubelock"
)

// Lock is one candidate: it implements client-go's resourcelock.Interface with a lease in Redis. It belongs to one
// LeaderElector or manager. It is safe for concurrent use.
type Lock kubelock.Lock

var _ rl.Interface = (*Lock)(nil)

func (l *Lock) core() *kubelock.Lock { return (*kubelock.Lock)(l) }

// Get returns the current holder's record, or a record without a holder if the lease is free. It returns NotFound only if the lease was
// never held. Redis failures are reported as other errors. But the holder returns its own record
// after a failed renewal, or if Redis does not respond within 0.5s: its renewals must not wait.
//
// The raw bytes change with every renewal and with every change of holder, and only then. With OrLease or AndLease they change with
// every call, and there is no NotFound.
func (l *Lock) Get(ctx context.Context) (*rl.LeaderElectionRecord, []byte, error) {
	return l.core().Get(ctx)
}

// Create makes one attempt to acquire the lease. It returns AlreadyExists if the lease is held.
func (l *Lock) Create(ctx context.Context, ler rl.LeaderElectionRecord) error {
	return l.core().Create(ctx, ler)
}

// Update renews the lease if this candidate holds it, and makes one attempt to acquire it otherwise. With an empty HolderIdentity it
// releases the lease. It never returns a Conflict, which would make client-go retry a release forever.
//
// A failed renewal can be retried within the same term.
func (l *Lock) Update(ctx context.Context, ler rl.LeaderElectionRecord) error {
	return l.core().Update(ctx, ler)
}

// RecordEvent records an event on the Lease object that client-go would use, if there is an EventRecorder. The "stopped leading" event ends
// the term, after which the lock may acquire the lease again.
func (l *Lock) RecordEvent(s string) { l.core().RecordEvent(s) }

// Identity returns the name of this candidate.
func (l *Lock) Identity() string { return l.core().Identity() }

// Describe returns namespace/name.
func (l *Lock) Describe() string { return l.core().Describe() }

// Epoch returns the epoch of this candidate's current term. It is 0 if the candidate does not hold the lease, and always 0 with a Redlock
// Manager without Config.QuorumFencing.
func (l *Lock) Epoch() uint64 { return l.core().Epoch() }

// Lost returns a channel that is closed when the current term's lease is lost, at the latest when its validity expires. A release does not
// close it. Every term has its own channel. Without a term the channel is never closed.
func (l *Lock) Lost() <-chan struct{} { return l.core().Lost() }

// Proclaim replaces the value that this candidate advertises while it leads. Term and epoch stay the same. The next term begins
// with Config.Advertise again.
//
// It returns nil when Redis has stored the value; redlock.ErrNotHeld when this candidate does not hold the lease; redlock.ErrLockLost when
// the lease is lost; and redlock.ErrInconclusive when too few nodes responded, in which case you can retry. If calls are concurrent, the
// last one wins.
func (l *Lock) Proclaim(ctx context.Context, value string) error {
	return l.core().Proclaim(ctx, value)
}

// Collector returns this candidate's Prometheus metrics: see https://github.com/ndyakov/go-redlock/blob/main/docs/operating.md#metrics.
func (l *Lock) Collector() prometheus.Collector { return l.core().Metrics() }

// Probe is a readiness check: it returns an error if this candidate cannot lead as configured. It changes nothing that others can see.
//
// Redis must be able to grant the lease. With OrLease, Redis may be down or failing, but must not return an authentication or permission
// error. With OrLease or AndLease, the API server must respond and allow Lease updates.
func (l *Lock) Probe(ctx context.Context) error { return l.core().Probe(ctx) }

// Check is a liveness check (controller-runtime's healthz.Checker). It fails after Config.StopTimeout, and passes otherwise.
func (l *Lock) Check(*http.Request) error { return l.core().Check() }
