package election

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"
)

// Name returns the name of the health check: leaderElection-namespace-name.
func (e *Elector) Name() string {
	return strings.Join(strings.FieldsFunc("leaderElection/"+e.lease, func(r rune) bool { return r == '/' }), "-")
}

// Check is a health check (k8s.io/apiserver's HealthChecker, controller-runtime's healthz.Checker). It fails when a term
// was lost and OnStartedLeading has not returned a LeaseDuration later: the process works without the lease, and cannot
// lead again. It also fails after Config.StopTimeout. Followers are healthy, even while they cannot reach Redis.
func (e *Elector) Check(*http.Request) error {
	t := e.term.Load()
	if t == nil || t.returned.Err() != nil {
		return nil
	}
	if d := e.Stopping(); e.cfg.StopTimeout > 0 && d > e.cfg.StopTimeout {
		return fmt.Errorf("election %s: the work was told to stop %v ago, and StopTimeout is %v", e.lease, d.Round(time.Millisecond), e.cfg.StopTimeout)
	}
	if ended := t.endedAt.Load(); ended != nil && time.Since(*ended) > e.cfg.LeaseDuration {
		return fmt.Errorf("election %s: leadership ended %v ago, and OnStartedLeading has not returned",
			e.lease, time.Since(*ended).Round(time.Millisecond))
	}
	return nil
}

// Stopping returns for how long the work has been told to stop without returning, or 0.
func (e *Elector) Stopping() time.Duration {
	if t := e.term.Load(); t != nil && t.returned.Err() == nil {
		if told := t.toldAt.Load(); told != nil {
			return time.Since(*told)
		}
	}
	return 0
}

// awaitWork waits until the work of t, which was just told to stop, has returned, or the lease is lost.
func (e *Elector) awaitWork(t *term) {
	now := time.Now()
	t.toldAt.Store(&now)
	defer time.AfterFunc(cmp.Or(e.cfg.StopTimeout, e.cfg.LeaseDuration), func() {
		e.logger.Error(context.Cause(t.ctx), "The work has not stopped; nobody else can lead until it has, or this process ends", "epoch", t.epoch)
	}).Stop()
	select {
	case <-t.lock.Lost():
	case <-t.returned.Done():
	}
}
