package orlease

import (
	"slices"
	"time"
)

// inflict executes a fault, and returns when it is over.
func (w *world) inflict(f fault) {
	time.Sleep(f.at)
	pods := w.aim(f)
	if len(pods) == 0 {
		return
	}
	for n := range f.repeats + 1 {
		if n > 0 {
			time.Sleep(f.pause)
		}
		s := strike{fault: f, span: span{w.now(), w.now() + f.lasts}, round: n, pods: pods}
		w.locked(func() { w.strikes = append(w.strikes, s) })
		w.note("FAULT %s, Pods %v, until %.3f", f.kind, pods, s.to.Seconds())
		w.execute(s)
		time.Sleep(s.to - w.now())
	}
}

// execute does what a strike does once. The links look the strikes up themselves.
func (w *world) execute(s strike) {
	switch {
	case s.kind == label:
		w.labelLease()
	case s.kind == deleteLease:
		w.deleteLease()
	case s.kind == etcdRestored:
		restore := w.api[0].Snapshot()
		time.Sleep(s.lasts)
		restore()
	case s.kind.endsPod():
		for _, p := range w.processesOf(s.pods) {
			p.signal(s.kind, s.lasts)
		}
	case s.kind.isOfRedis() && w.redis != nil:
		w.strikeRedis(s)
	}
}

// aim returns the Pods that a fault hits.
func (w *world) aim(f fault) (pods []int) {
	leads := -1
	if f.target != everyPod {
		l := w.awaitLeader()
		if l == nil {
			return nil
		}
		leads = l.index
	}
	for index, p := range w.plan.pods {
		isInReach := p.cluster == 0 || f.target == everyPod && f.kind.isOfRedis()
		if isInReach && (index == leads) == (f.target == leader) {
			pods = append(pods, index)
		}
	}
	if f.target == oneFollower {
		return pods[:min(len(pods), 1)]
	}
	return pods
}

// awaitLeader returns the leader of cluster 0, or nil if there is none for longer than any outage and its price.
func (w *world) awaitLeader() *life {
	for giveUp := w.now() + 3*grace; w.now() < giveUp; time.Sleep(100 * time.Millisecond) {
		if l := w.leaderOf(0); l != nil {
			return l
		}
	}
	return nil
}

// processesOf returns the latest processes of those Pods that have joined.
func (w *world) processesOf(pods []int) (processes []*process) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for index, p := range w.processes {
		if p != nil && slices.Contains(pods, index) {
			processes = append(processes, p)
		}
	}
	return processes
}

// strikesOn returns the strikes that hit a Pod now.
func (w *world) strikesOn(pod int) (strikes []strike) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, s := range w.strikes {
		if s.covers(w.now()) && s.hits(pod) {
			strikes = append(strikes, s)
		}
	}
	return strikes
}
