//go:build model

package twostores

import (
	"github.com/ndyakov/go-redlock/internal/kube/orlease"
	"github.com/ndyakov/go-redlock/internal/wire"
)

// This file has the steps of a Pod with the present rule. Package orlease makes its decisions.

// followAsPresent lets a follower read either store, or act, in any order. That includes the order of the real code.
func (t turn) followAsPresent() {
	t.readLeaseAsPresent()
	v := t.me().view
	if !v.isOf(t.lease) { // its write would fail, and its next read resets what it knows
		return
	}
	if v.mark != noServer || v.needsRedis {
		t.call("reads Redis", readKey)
	}
	switch f := v.follower(); t.nextStep(f) {
	case orlease.CheckVacancy:
		t.call("proves", prove)
	case orlease.Take:
		t.take(f)
	case orlease.Wait, orlease.Write, orlease.Ask: // the leader may stop at any time in any case
	}
	if t.fault == followerReleases && v.isHeld && v.unchanged >= leaseDuration {
		t.release()
	}
}

func (t turn) readLeaseAsPresent() {
	p, l := t.me(), t.lease
	f := p.view.follower()
	switch {
	case l.exists:
		read := view{version: latest, duration: l.duration, mark: l.mark}
		read.isHeld = l.holder != nobody && l.holder != t.self
		read.needsRedis = l.needsRedis && t.fault != ignoresNeedsRedis
		f.RecordLease(read.lease())
	case t.fault == missingIsFree:
		f = orlease.Follower{}
		fallthrough
	default:
		f.RecordMissing(toDuration(leaseDuration))
	}
	if t.fault == proofSurvivesWrite && p.view.isProven {
		f.HasCopyEnded = true
	}
	p.view = viewOf(&f)
	t.did("reads the Lease")
}

func (t *turn) nextStep(f orlease.Follower) orlease.Step {
	if t.fault == takesEarly {
		f.Pass(tick)
	}
	step := f.Next()
	if t.fault == provesBeforeExpiry && step == orlease.Wait && f.Lease.NeedsRedis && f.Redis == orlease.Free {
		return orlease.CheckVacancy
	}
	return step
}

// take begins a term with the lowest epoch that the rule allows: Redis and the clock can only raise it.
func (t turn) take(f orlease.Follower) {
	t.recordTakeover(f)
	epoch := t.lease.epoch + 1
	if t.fault == noFloor {
		epoch = 1
	}
	t.write("takes the Lease", beginTerm, lease{holder: t.self, duration: leaseDuration, epoch: epoch})
}

func (t turn) leadAsPresent() {
	if !t.awaitsLease() {
		t.renewLeaseAsPresent()
	}
	if t.awaitsRedis() {
		return
	}
	if t.me().copyOn != noServer {
		t.call("renews its copy", renewKey)
	}
	t.loseCopy(t.self) // it may count on a copy until that runs out, but not once it stores the next one
	t.call("stores a copy", storeCopy)
}

// theCopy is the copy that a leader holds. A mark of a lost copy counts as none, so one number is enough.
const theCopy orlease.CopyID = 1

func (t turn) renewLeaseAsPresent() {
	p := t.me()
	if t.showsLaterHolder() {
		t.follow(t.self)
		t.did("finds a later holder on the Lease")
		return
	}
	if p.epoch < t.lastEpoch {
		t.broken = renewsLate
	}
	var known orlease.Leader
	if p.copyOn != noServer {
		known.Held = theCopy
	}
	if p.isMarked {
		known.Marked = theCopy
	}
	var isTried [theCopy + 1]bool
	for _, known.RedisAnswers = range [...]bool{true, false} {
		for _, known.APIHasAnswered = range [...]bool{true, false} {
			if mark := known.NextMark(); !isTried[mark] {
				isTried[mark] = true
				t.writeMark(mark, known.Marked)
			}
		}
	}
}

func (t *turn) showsLaterHolder() bool {
	if t.lease.holder == nobody {
		return t.lease.epoch > t.me().epoch && t.fault != takesBackReleased
	}
	return t.lease.holder != t.self
}

func (t turn) writeMark(mark, marked orlease.CopyID) {
	p := t.me()
	l := lease{holder: t.self, duration: leaseDuration, epoch: p.epoch}
	if mark != marked && t.fault != dropsMarkAfterWrite {
		p.isMarked, p.markLeft = false, 0
	}
	if mark == orlease.NoCopy {
		t.write("writes the Lease without a mark", renewLease, l)
		return
	}
	p.isMarked, l.mark = true, p.copyOn
	if t.fault != statesShortDuration {
		l.duration = maxOutage
	}
	if t.fault == markCountsFromSend {
		p.markLeft = maxOutage
	}
	t.write("marks the Lease", renewLease, l)
}

func (t *turn) receiveAsPresent(r request) {
	p, left := t.me(), t.validity(r, leaseDuration)
	switch r.operation {
	case readKey, prove:
		t.recordRedis(r)
	case renewLease:
		p.leaseLeft = max(p.leaseLeft, left)
		if r.lease.mark == noServer {
			p.isMarked, p.markLeft = false, 0
		} else if p.isMarked {
			p.markLeft = max(p.markLeft, t.validity(r, maxOutage))
		}
	case storeCopy:
		p.copyOn, p.redisLeft = r.server, left
	case renewKey:
		if r.server == p.copyOn || t.fault == renewsOnAnyServer && p.copyOn != noServer {
			p.redisLeft = max(p.redisLeft, left)
		}
	}
}

func (t *turn) recordRedis(r request) {
	p := t.me()
	f, name := p.view.follower(), serverNames[r.server]
	place := wire.Place{Servers: []string{f.Lease.Server}}
	isMarked := place.Check(wire.Report{RunID: name}) == nil || t.fault == provesOnAnyServer
	switch {
	case r.operation == prove || t.fault == otherTermProvesAtOnce && r.shows == orlease.HasOther:
		if isMarked || f.Lease.NeedsRedis {
			f.RecordVacancy()
		}
	case isMarked || f.Lease.Server == "":
		f.RecordRedis(r.shows)
	default:
		f.RecordRedis(orlease.Unknown)
	}
	if r.operation == readKey && f.HasCopyEnded && !p.view.isProven {
		t.reached |= proofByOtherTerm
	}
	p.view = viewOf(&f)
}

// loseCopy gives a copy up for good. The next one has its own token, so a late write of this one cannot stand in for it.
func (t *turn) loseCopy(h holder) {
	p := t.pod(h)
	p.copyOn, p.redisLeft = noServer, 0
	if t.fault != copiesShareToken {
		t.dropToken(h)
	}
	if t.fault != newCopyKeepsMark {
		p.isMarked, p.markLeft = false, 0
	}
}

func (p *pod) validity() orlease.Validity {
	return orlease.Validity{Lease: toDuration(p.leaseLeft), Mark: toDuration(p.markLeft), Copy: toDuration(p.redisLeft)}
}
