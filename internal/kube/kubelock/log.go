package kubelock

import (
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kube/kubelease"
)

// LogStart logs the first line, by which a reader knows what to expect of an outage and of a crash.
func (l *Lock) LogStart(redis string, isVolatile bool) {
	proof := "yes"
	switch {
	case !l.cfg.ProofOfDeath:
		proof = "no: it is turned off"
	case !l.hasProofOfDeath():
		proof = "no: this process does not see the termination log of a container in a Pod"
	}
	logger := l.cfg.Logger.WithValues("redis", redis, "leaseDuration", l.cfg.LeaseDuration.String(),
		"proofOfDeath", proof, "volatile", isVolatile, "priority", l.cfg.Priority)
	switch {
	case l.cfg.OrLease != nil:
		logger.Info("Electing with a Kubernetes Lease; Redis lets the leader survive an API server outage",
			"maxAPIOutage", kubelease.MaxOutage(l.cfg.MaxAPIOutage, l.cfg.LeaseDuration).String())
	case l.cfg.AndLease != nil:
		logger.Info("Electing with a Kubernetes Lease and Redis; the leader needs both")
	default:
		logger.Info("Electing in Redis alone")
	}
}

// maxLogDelay is how long the elector waits for the logger.
const maxLogDelay = 10 * time.Millisecond

// info logs a message. A logger that blocks must not keep the elector from renewing the lease, or from stopping the work.
func (l *Lock) info(message string, values ...any) {
	if !l.candidate.Logger.Enabled() {
		return
	}
	waitAtMost(maxLogDelay, func() { l.candidate.Logger.Info(message, values...) })
}

// logLeader logs each term of another candidate once.
func (l *Lock) logLeader(o *observation) {
	if !o.heldByOther() || o.holder.HolderIdentity == candidate.UnknownHolder || l.candidate.IsOwn(o.holder) {
		return
	}
	if last := l.logged.Swap(o); !o.sameTerm(last) {
		l.info("Following the leader", "leader", o.record.HolderIdentity)
	}
}
