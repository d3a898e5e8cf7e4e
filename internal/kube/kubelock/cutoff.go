package kubelock

import (
	"errors"
	"fmt"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kube/kubeapi"
)

// This file tells a cut-off from any other step-down.

// stepDownCause returns the cause for a leader that steps down now. Without a Kubernetes Lease, only its checks can show a cut-off.
func (l *Lock) stepDownCause(t *term) cause {
	both, hasBoth := t.Lease.(*orLeaseTerm)
	if hasBoth && both.whyCutOff() != nil || errors.Is(l.candidate.FailingChecks(), kubeapi.ErrServerLost) {
		return cutOff
	}
	return asked
}

// diagnose is stepDownCause, but may ask the API server, for a RetryPeriod at most. A HealthCheck
// that uses the server can fail before a renewal or CanWork shows the cut-off.
func (l *Lock) diagnose(t *term, reason error) cause {
	isNewlyUnhealthy := errors.Is(reason, candidate.ErrUnhealthy) && t.Cause() == nil
	if why := l.stepDownCause(t); why == cutOff || !isNewlyUnhealthy {
		return why
	}
	if errors.Is(l.candidate.LastCanWork(), kubeapi.ErrServerLost) {
		return cutOff
	}
	if api := l.cfg.APIServer; api != nil && api.ProbeCutOff(l.candidate.Health.FailingSince(), l.cfg.RetryPeriod) {
		return cutOff
	}
	return asked
}

// explainStepDown returns the text of a cause for the log, with the reason if it is known.
func (t *term) explainStepDown(cause error) string {
	if both, hasBoth := t.Lease.(*orLeaseTerm); hasBoth && cause == candidate.ErrSteppedDown {
		if failure := both.whyCutOff(); failure != nil {
			return fmt.Sprintf("%v: it could not renew its Kubernetes Lease: %v", cause, failure)
		}
	}
	return t.Explain(cause)
}
