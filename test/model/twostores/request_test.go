//go:build model

package twostores

import "github.com/ndyakov/go-redlock/internal/kube/orlease"

type operation uint8

const (
	none operation = iota

	// Writes of the Lease.
	beginTerm
	renewLease
	takeLease // by an old Pod, whose term begins later
	leaveLease

	// Requests to Redis.
	readKey
	prove
	acquireKey // by an old Pod
	storeCopy
	restoreKey // by an old Pod
	renewKey
)

type request struct {
	operation operation
	from      holder
	age       uint8 // ticks since it was sent

	lease lease // that it writes

	server    serverID      // that it reaches
	shows     orlease.Redis // the answer to readKey
	isRefused bool
}

func (r request) isForLease() bool { return r.operation != none && r.operation < readKey }

// hasUsefulAnswer reports whether the sender learns something that the model needs.
func (r request) hasUsefulAnswer() bool {
	return !r.isRefused && r.operation != leaveLease && r.operation != restoreKey
}

// changesStore reports whether r can leave something behind. A proof releases what it acquires. Only such a request gives validity.
func (r request) changesStore() bool { return r.operation != readKey && r.operation != prove }

func (t *turn) mayBeLate(slot request) bool {
	isAnyLate := t.lateAnswer.operation != none || t.lateWrite.operation != none
	return slot.operation == none && t.maxLate > 0 && (!isAnyLate || t.maxLate > 1)
}

// awaitsLease and awaitsRedis keep a Pod to one request at a time in each store.
func (t *turn) awaitsLease() bool { return t.lateAnswer.from == t.self && t.lateAnswer.isForLease() }

func (t *turn) awaitsRedis() bool { return t.lateAnswer.from == t.self && !t.lateAnswer.isForLease() }

// write sends a write over the latest version of the Lease. A write over any other version is as good as lost.
func (t turn) write(action string, op operation, l lease) {
	l.exists = true
	t.send(action, request{operation: op, lease: l})
}

// call sends a request to Redis, which may reach either primary.
func (t turn) call(action string, op operation) {
	for id := serverID(1); id <= t.lastServer(); id++ {
		t.send(action, request{operation: op, server: id})
	}
}

// send visits every fate of a request.
func (t turn) send(action string, r request) {
	r.from = t.self
	visit := func(next turn, fate string) {
		next.visit(event{who: t.self, action: action, server: r.server, fate: fate})
	}

	if r.isForLease() { // a leader may have dropped its mark for it
		visit(t, "the request is lost")
	}
	if r.changesStore() && t.mayBeLate(t.lateWrite) {
		next := t
		next.lateWrite = r
		visit(next, "the write is late")
	}

	t.execute(&r)
	if !r.hasUsefulAnswer() {
		if !r.isRefused {
			visit(t, "")
		}
		return
	}
	if r.changesStore() {
		visit(t, "the answer is lost")
	}
	if t.mayBeLate(t.lateAnswer) {
		next := t
		next.lateAnswer = r
		visit(next, "the answer is late")
	}
	t.receive(r)
	visit(t, "")
}

func (t *turn) execute(r *request) {
	if r.isForLease() {
		t.writeLease(r.lease)
		return
	}
	s := t.server(r.server)
	isFree, isOurs := s.holder == nobody, s.holder == r.from
	switch r.operation {
	case readKey:
		r.shows = t.classify(s.holder)
	case prove, acquireKey:
		r.isRefused = !isFree || s.delay > 0
	case storeCopy:
		r.isRefused = !isFree && !isOurs
	case restoreKey:
		r.isRefused = !isFree
	case renewKey:
		r.isRefused = !isOurs
	}
	if r.changesStore() && !r.isRefused {
		s.holder, s.left = r.from, leaseDuration
		if r.operation == storeCopy {
			t.skipLockDelay(s)
		}
	}
}

// classify returns what a read of the key shows. The Lease names a term by its epoch: an old follower may have replaced the name.
func (t *turn) classify(h holder) orlease.Redis {
	switch {
	case h == nobody:
		return orlease.Free
	case h > maxPods:
		return orlease.HasOther
	case t.pod(h).epoch == t.lease.epoch:
		return orlease.HasLeader
	default:
		return orlease.HasOther
	}
}

// validity returns for how long a confirmation of r still counts.
func (t *turn) validity(r request, duration uint8) uint8 {
	if t.fault == validFromAnswer {
		return duration
	}
	return minus(duration, r.age)
}

// receive hands an answer to the Pod whose turn it is.
func (t *turn) receive(r request) {
	p, left := t.me(), t.validity(r, leaseDuration)
	switch {
	case r.operation == beginTerm:
		if left > 0 {
			t.begin(r.lease.epoch, left)
		}
	case t.kind() == present:
		t.receiveAsPresent(r)
	case r.operation == renewLease:
		p.leaseLeft = max(p.leaseLeft, left)
	default:
		t.receiveAsOld(r)
	}
}

func (t *turn) begin(epoch, leaseLeft uint8) {
	p := t.me()
	p.phase, p.view, p.leaseLeft = leading, view{}, leaseLeft
	if t.kind() == stock {
		return
	}
	if epoch <= t.lastEpoch {
		t.broken = lowEpoch
	}
	p.epoch, t.lastEpoch = epoch, epoch
}
