package redlockctrl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/client-go/rest"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kube/podlabel"
)

// The end of a term waits this long for the removal of the label. After that the next leader removes the label.
const (
	labelGrace     = time.Second
	lostLabelGrace = lossGrace / 2 // The other half is left for the release of the lost lease.
)

// leaderLabel is a Runnable of the leader that labels its Pod. The manager releases the lease after its Runnables have returned.
type leaderLabel struct {
	labeler *podlabel.Labeler
	grace   time.Duration

	term     atomic.Pointer[candidate.Term] // The term is nil until this replica leads.
	stopping chan struct{}                  // The channel is closed when the manager begins to stop.
	returned chan struct{}                  // The channel is closed when Start has returned.
}

// addLabel adds the Runnable for Config.Label, if that is set and there is a Pod.
func (m *Manager) addLabel(c Config, cluster *rest.Config, o manager.Options, logger logr.Logger) error {
	if c.Label == "" {
		return nil
	}
	pod, err := podlabel.ThisPod()
	if err != nil {
		logger.Info("Not labelling the leader: this process seems to run outside of a Pod", "reason", err.Error())
		return nil
	}
	// The value is not Config.Name, because a Service must select the same value with and without an address.
	label, err := podlabel.New(cmp.Or(o.LeaderElectionConfig, cluster), pod, c.Label, o.LeaderElectionID)
	if err != nil {
		return err
	}
	label.IsShared = m.Lock == nil && !o.LeaderElection
	l := &leaderLabel{grace: labelGrace, stopping: make(chan struct{}), returned: make(chan struct{})}
	if timeout := ptr.Deref(o.GracefulShutdownTimeout, 0); timeout > 0 { // The label must not make a shutdown fail.
		l.grace = min(l.grace, timeout/2)
	}
	if l.labeler, err = podlabel.NewLabeler(*label, l.leads, logger); err != nil {
		return err
	}
	m.label = l
	return m.Add(l)
}

// checkLabel does not need a Pod, so that a bad value fails everywhere.
func (c Config) checkLabel(o manager.Options) error {
	if c.Label == "" {
		return nil
	}
	name := "Config.Label"
	if c.labelSource != "" {
		name += ", set by " + c.labelSource + ","
	}
	if len(validation.IsQualifiedName(c.Label)) > 0 {
		return fmt.Errorf("%s is %q: give only the key of a label, such as example.com/leader-of; its value is Options.LeaderElectionID",
			name, c.Label)
	}
	if id := o.LeaderElectionID; id == "" || len(validation.IsValidLabelValue(id)) > 0 {
		return fmt.Errorf("%s is %q, and Options.LeaderElectionID is %q, which cannot be the value of a label: leave the label out, or "+
			"give an ID of 1 to 63 letters and digits, with '-', '_' or '.' between them", name, c.Label, id)
	}
	return nil
}

// leads checks the validity of the lease, because a process that was frozen may not have noticed a loss. With a plain Lease it cannot
// check, and reports true.
func (l *leaderLabel) leads() bool {
	t := l.term.Load()
	return t.Lease == nil || t.Held()
}

func (l *leaderLabel) Start(ctx context.Context) error {
	defer close(l.returned)
	l.term.Store(candidate.From(ctx))
	l.labeler.Set(true)
	select {
	case <-ctx.Done():
	case <-l.stopping:
		// The manager first stops the Runnables that run on every replica, and only then ends ctx. Those may serve the traffic, so the label
		// must go earlier.
	}
	grace := l.grace
	if errors.Is(context.Cause(ctx), candidate.ErrLost) {
		grace = min(grace, lostLabelGrace)
	}
	awaitAtMost(l.labeler.Remove(), grace)
	return nil
}

// run sends the requests, from before the caches have synced until finish has returned. ctx is that of the manager.
func (l *leaderLabel) run(ctx context.Context) (finish func()) {
	stop := sync.OnceFunc(func() { close(l.stopping) })
	forget := context.AfterFunc(ctx, stop)
	sending, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var group sync.WaitGroup
	group.Go(func() { l.labeler.Run(sending) })
	return func() {
		forget()
		stop()
		// Wait here for the label's removal, because a manager that has lost a plain Lease does not wait for its Runnables.
		if l.term.Load() != nil {
			awaitAtMost(l.returned, lostLabelGrace)
		}
		cancel()
		group.Wait()
	}
}

func awaitAtMost(done <-chan struct{}, limit time.Duration) {
	select {
	case <-done:
	case <-time.After(limit):
	}
}
