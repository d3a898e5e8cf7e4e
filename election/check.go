package election

import (
	"net/http"
	"strings"
	"time"
)

// Name returns the health check name: leaderElection-namespace-name.
func (e *Elector) Name() string {
	return strings.Join(strings.FieldsFunc("leaderElection/"+e.lease, func(r rune) bool { return r == '/' }), "-")
}

// Check is a health check (k8s.io/apiserver's HealthChecker, controller-runtime's healthz.Checker). It fails when a term was lost and
// OnStartedLeading or OnStoppedLeading has not returned a LeaseDuration later: the process is working without the lease, and cannot lead
// again. It also fails after Config.StopTimeout. Followers are healthy, even while they cannot reach Redis.
func (e *Elector) Check(*http.Request) error { return e.candidate.Check() }

// Stopping returns how long the work has kept running since it was told to stop, or 0. OnStoppedLeading counts as work.
func (e *Elector) Stopping() time.Duration { return e.candidate.Stopping() }
