package sim

import (
	"context"
	"errors"
	"time"

	"github.com/ndyakov/go-redlock/election"
)

// watch runs the checks repeatedly.
func (j *judge) watch(ctx context.Context) {
	for ctx.Err() == nil {
		sleep(ctx, j.w.plan.ttl/50)
		j.check()
	}
}

func (j *judge) check() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.examine()
}

// examine checks everything that must hold at any moment.
func (j *judge) examine() {
	if len(j.found) > 5 {
		return
	}
	tokens := j.w.tokens()
	for _, t := range j.tenures {
		j.checkIsTrue(t, tokens)
	}
	j.checkOneHolder()
	for _, t := range j.tenures {
		j.checkLossIsTold(t)
	}
	for n, token := range tokens {
		j.checkNothingStrays(n, token)
	}
}

// checkOneHolder reports two holders at the same time.
func (j *judge) checkOneHolder() {
	for i, a := range j.tenures {
		for _, b := range j.tenures[i+1:] {
			// a is read again: it is still the same tenure, so it was held all the time.
			if j.isExclusive(a) && j.isExclusive(b) && a.holds() && b.holds() && a.holds() {
				j.fault("%s and %s hold the lease", a.process.name, b.process.name)
			}
		}
	}
}

// checkIsTrue reports a holder without a majority of the nodes. The holder must learn of a loss before the keys can expire, and a
// lease must last until the work has ended. After an administrator has deleted the lease, its holder must learn of it within a
// TTL.
func (j *judge) checkIsTrue(t *tenure, tokens []string) {
	holders := 0
	for _, token := range tokens {
		if token == t.token && token != "" {
			holders++
		}
	}
	isTrue := 2*holders > len(tokens)
	switch {
	case !j.trusted(t):
		everywhere := !j.w.plan.forgetful // otherwise a majority may still have it
		if everywhere && t.entered.Before(j.lastDeleted) && time.Since(j.lastDeleted) > j.w.plan.maxTTL() && t.holds() {
			j.fault("%s holds a lease that was deleted %v ago", t.process.name, time.Since(j.lastDeleted))
		}
	case isTrue:
	case t.untold(), t.holds():
		j.fault("%s thinks that it holds the lease, which %d of %d nodes have", t.process.name, holders, len(tokens))
	case t.works() && j.w.calm():
		j.fault("%s works on, and has released the lease", t.process.name)
	}
}

// untold reports whether Lost is still open. It does not call Held, which would close Lost.
func (t *tenure) untold() bool {
	select {
	case <-t.lost:
		return false
	default:
		return t.lock != nil
	}
}

// works reports whether the work of a term that was not lost continues.
func (t *tenure) works() bool {
	return t.term != nil && !t.returned && !errors.Is(context.Cause(t.term), election.ErrLost)
}

// checkLossIsTold reports a handle that does not hold the lease but has not reported the loss, or the reverse.
func (j *judge) checkLossIsTold(t *tenure) {
	if t.lock == nil {
		return
	}
	held := t.holds()
	switch untold := t.untold(); {
	case held && !untold && t.holds():
		j.fault("%s reported a loss and holds the lease", t.process.name)
	case !held && untold:
		j.fault("%s holds nothing and has not reported a loss", t.process.name)
	}
}

// stray is a lease on a node that has no holder.
type stray struct {
	token string
	since time.Time
}

// checkNothingStrays reports leases without a holder, such as those of failed attempts. If the network works they must disappear
// soon. The leases of a process that crashed expire.
func (j *judge) checkNothingStrays(n int, token string) {
	s := &j.strays[n]
	gone := time.Since(j.lastGone) < 2*j.w.plan.maxTTL()
	switch {
	case token == "" || gone || j.owned(token) || j.w.troubled(n):
		*s = stray{}
	case s.token != token:
		*s = stray{token, time.Now()}
	case time.Since(s.since) > j.w.plan.grace():
		j.fault("node %d has had a lease that nobody holds for %v", n, time.Since(s.since))
	}
}

// owned reports whether the lease with this token has a holder, or may have one. After an administrator has deleted the lease, a
// majority may have had another token than the one that was acquired.
func (j *judge) owned(token string) bool {
	for _, t := range j.tenures {
		if t.token == token || !j.trusted(t) {
			return true
		}
	}
	return false
}

// progressed reports whether the lease was acquired since the faults ended, or is held now.
func (j *judge) progressed(healed time.Time) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.lastEntered.After(healed) {
		return true
	}
	for _, t := range j.tenures {
		if t.holds() {
			return true
		}
	}
	return false
}

// checkNothingIsLeft is called when all candidates have ended and every TTL has passed.
func (j *judge) checkNothingIsLeft() {
	j.mu.Lock()
	defer j.mu.Unlock()
	for n, token := range j.w.tokens() {
		if token != "" {
			j.fault("node %d still has the lease", n)
		}
	}
	for _, t := range j.tenures {
		j.fault("%s: its term has never ended", t.process.name)
	}
}
