// Package kubelock is the lock under client-go's elector: in Redis alone, with OrLease, or with AndLease.
//
// It has three entrances. Package resourcelock exports the Lock, and documents those of its methods that have no comment here. The
// packages redlockctrl and redlockelect set up the elector themselves, and give it a Campaign.
package kubelock

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/leadermetrics"
	"github.com/ndyakov/go-redlock/redlock"
)

// Lock is one candidate: it implements client-go's resourcelock.Interface with a lease in Redis. It belongs to one
// LeaderElector or manager. It is safe for concurrent use.
type Lock struct {
	cfg       Config
	candidate *candidate.Candidate
	metrics   *leadermetrics.Metrics
	store     store

	eventSubject func() *coordinationv1.Lease // The function is nil without a Kubernetes Lease.
	hasCampaign  bool                         // Campaign was called, so a caller of Get is not the elector.

	// stopped is the last term in which the elector has stopped leading. forgetLastTerm clears it.
	stopped atomic.Pointer[term]

	// logged shows the leader that the log has named last.
	logged atomic.Pointer[observation]

	mu         sync.Mutex
	term       *term                     // A lost term stays here until the elector has stopped leading.
	contexts   map[*workContext]struct{} // A context leaves the set when it ends.
	driver     Driver
	hasLed     bool          // The elector has led at least once.
	electorTTL time.Duration // The last attempt to acquire the lease has asked for this TTL.
	holderTTL  time.Duration // The last observed holder renews with this TTL.

	// reported is the result of the last Get, and reportedTo is the Done channel of that call's context. The channel identifies the
	// elector, which uses one context until it leads.
	reported   *observation
	reportedTo <-chan struct{}
	last       LastTerm
}

var _ rl.Interface = (*Lock)(nil)

func (l *Lock) Identity() string { return l.cfg.Identity }

func (l *Lock) Describe() string { return l.candidate.Election }

func (l *Lock) Epoch() uint64 {
	if t := l.currentTerm(); t.held() {
		return t.Epoch
	}
	return 0
}

// Metrics returns the collector of this Lock. It can be the Config.LastMetrics of the next.
func (l *Lock) Metrics() *leadermetrics.Metrics { return l.metrics }

func (l *Lock) Check() error { return l.candidate.Check() }

func (l *Lock) Proclaim(ctx context.Context, value string) error {
	if err := candidate.CheckAdvertised("value to proclaim", value); err != nil {
		return fmt.Errorf("resourcelock: %w", err)
	}
	t := l.currentTerm()
	if !t.held() {
		return l.wrap("proclaiming for", redlock.ErrNotHeld)
	}
	if err := t.Proclaim(ctx, value); err != nil {
		return l.wrap("proclaiming for", err)
	}
	return nil
}

func (l *Lock) Lost() <-chan struct{} {
	if t := l.currentTerm(); t != nil {
		return t.Lease.Lost()
	}
	return make(chan struct{})
}

// client-go records these events.
const (
	becameLeader   = "became leader"
	stoppedLeading = "stopped leading"
)

func (l *Lock) RecordEvent(s string) {
	switch s {
	case becameLeader:
		l.recordLeading()
	case stoppedLeading:
		l.onElectorStopped()
	}
	l.recordEvent(corev1.EventTypeNormal, "LeaderElection", l.cfg.Identity+" "+s)
}

func (l *Lock) recordEvent(kind, reason, message string) {
	if l.cfg.EventRecorder == nil {
		return
	}
	lease := &coordinationv1.Lease{
		TypeMeta:   metav1.TypeMeta{Kind: "Lease", APIVersion: coordinationv1.SchemeGroupVersion.String()},
		ObjectMeta: metav1.ObjectMeta{Namespace: l.cfg.Namespace, Name: l.cfg.Name},
	}
	if l.eventSubject != nil {
		if object := l.eventSubject(); object != nil {
			lease.ObjectMeta = *object.ObjectMeta.DeepCopy()
		}
	}
	l.cfg.EventRecorder.Eventf(lease, kind, reason, "%s", message)
}

// wrap adds the election and the candidate to an error.
func (l *Lock) wrap(doing string, err error) error {
	return fmt.Errorf("resourcelock: %s %s as %s: %w", doing, l.Describe(), l.cfg.Identity, err)
}
