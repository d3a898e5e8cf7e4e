package kubelock

import (
	"context"
	"time"
)

// This file has the end of a term that has stepped down. We have cancelled its elector, so the program has had no chance to stop its
// work first. The lease is therefore released only when the work has stopped: see ReleaseStopped. If nobody says so, the next leader
// waits for the margin that client-go gives the work of a leader that cannot renew.

// recordDeadline takes the context of a renewal, whose deadline tells the elector's RenewDeadline.
func (l *Lock) recordDeadline(ctx context.Context, t *term) {
	deadline, hasDeadline := ctx.Deadline()
	l.mu.Lock()
	defer l.mu.Unlock()
	if hasDeadline {
		t.renewDeadline = max(t.renewDeadline, time.Until(deadline))
	}
}

// postponeRelease reports whether the work of t may still run although the elector wants to release it. A manager cancels its elector
// only after the work has stopped.
func (l *Lock) postponeRelease(t *term) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	t.isReleaseDue = t.wasInterrupted && !l.managed.Load()
	return t.isReleaseDue
}

func (l *Lock) isReleaseDue(t *term) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return t != nil && t.isReleaseDue
}

// HasSteppedDown reports whether the elector has stopped because its leader had to step down, and the lease is still held.
func (l *Lock) HasSteppedDown() bool { return l.stopped.Load().isSteppingDown() }

// LacksAPIServer reports whether the last term has ended while it could not renew its Kubernetes Lease.
func (l *Lock) LacksAPIServer() bool {
	t := l.stopped.Load()
	if t == nil {
		return false
	}
	both, hasBoth := t.Lease.(*orLeaseTerm)
	return hasBoth && both.problem(leaseName) != nil
}

// maxShortenTime bounds how long ReleaseAfterMargin delays OnStoppedLeading, which may be all that stops the work.
const maxShortenTime = 250 * time.Millisecond

// ReleaseAfterMargin releases the lease of a leader that has stepped down after LeaseDuration minus RenewDeadline. The process may
// exit before, so the stores are told to let the lease expire a little later. If that fails too, the lease lasts for its TTL.
func (l *Lock) ReleaseAfterMargin() {
	t := l.stopped.Load()
	if !t.held() {
		return
	}
	l.mu.Lock()
	margin := t.LeaseDuration() - t.renewDeadline
	l.last.pausedUntil = l.last.pausedUntil.Add(margin)
	l.mu.Unlock()
	l.info("The next leader waits until the work has stopped, for a margin at most", "epoch", t.Epoch,
		"margin", margin.Round(time.Millisecond).String())
	time.AfterFunc(margin, func() { l.releaseSteppedDown(t) })

	ttl := margin + margin/10
	if t.shorten != nil && l.cfg.checkTTL(ttl) == nil && ttl < time.Until(t.Lease.ValidUntil()) {
		ctx, cancel := context.WithTimeout(context.Background(), maxShortenTime)
		defer cancel()
		_ = t.shorten(ctx, ttl)
	}
}
