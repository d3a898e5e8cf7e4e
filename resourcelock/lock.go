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

// Get returns the record of the current holder, or a record without a holder when the lease is free. It returns NotFound only
// if the lease was never held. Problems with Redis are reported as other errors.
//
// The raw bytes change with every renewal and with every change of holder, and only then. With OrLease or AndLease they change with
// every call, and there is no NotFound.
func (l *Lock) Get(ctx context.Context) (*rl.LeaderElectionRecord, []byte, error) {
	return l.core().Get(ctx)
}

// Create makes one attempt to acquire the lease. It returns AlreadyExists when somebody holds the lease.
func (l *Lock) Create(ctx context.Context, ler rl.LeaderElectionRecord) error {
	return l.core().Create(ctx, ler)
}

// Update renews the lease if this candidate holds it, and makes one attempt to acquire it otherwise. With an empty
// HolderIdentity it releases the lease. It never returns a Conflict: client-go retries a release without end after one.
//
// If Update returns an error for a renewal, it can be called again: the term is the same.
func (l *Lock) Update(ctx context.Context, ler rl.LeaderElectionRecord) error {
	return l.core().Update(ctx, ler)
}

// RecordEvent records an event of client-go on the Lease object that client-go would use, if there is an EventRecorder. The event
// "stopped leading" ends the term: then the lock may acquire the lease again.
func (l *Lock) RecordEvent(s string) { l.core().RecordEvent(s) }

// Identity returns the name of this candidate.
func (l *Lock) Identity() string { return l.core().Identity() }

// Describe returns namespace/name.
func (l *Lock) Describe() string { return l.core().Describe() }

// Epoch returns the epoch of the current term of this candidate. It is 0 when the candidate does not hold the lease, and always 0
// with a Redlock Manager without Config.QuorumFencing.
func (l *Lock) Epoch() uint64 { return l.core().Epoch() }

// Lost returns a channel that is closed when the lease of the current term is lost, at the end of its validity at the latest. A
// release does not close it. Every term has its own channel. Without a term the channel is never closed.
func (l *Lock) Lost() <-chan struct{} { return l.core().Lost() }

// Proclaim replaces the value that this candidate advertises while it leads. Term and epoch stay the same. The next term begins
// with Config.Advertise again.
//
// It returns nil when Redis has stored the value; redlock.ErrNotHeld when this candidate does not hold the lease;
// redlock.ErrLockLost when the lease is lost; and redlock.ErrInconclusive when too few nodes answered: then it can be called
// again. Of concurrent calls the last one wins.
func (l *Lock) Proclaim(ctx context.Context, value string) error {
	return l.core().Proclaim(ctx, value)
}

// Collector returns the metrics of this candidate for a Prometheus registry. They are those of package election.
func (l *Lock) Collector() prometheus.Collector { return l.core().Metrics() }

// Probe returns an error if this candidate cannot lead as it is configured, for a readiness check. It changes nothing that others see.
//
// Redis must be able to grant the lease. With OrLease, Redis may be away or out of order, but must not refuse the password or the
// rights. With OrLease and AndLease, the API server must answer, and must allow an update of the Lease.
func (l *Lock) Probe(ctx context.Context) error { return l.core().Probe(ctx) }

// Check is a liveness check (controller-runtime's healthz.Checker). It fails after Config.StopTimeout, and passes otherwise.
func (l *Lock) Check(*http.Request) error { return l.core().Check() }
