//go:build model

package twostores

// This file is a frozen copy of the rule of 74d4490: a term begins with both stores, and lasts while either is valid.

// followAsOld takes an expired Lease whatever Redis shows. If the Pod then gets no further, it gives the Lease back.
func (t turn) followAsOld() {
	switch t.me().phase {
	case following:
		t.watchLease()
		if t.findsLeaseFree() {
			t.recordPlainTakeover()
			t.write("takes the Lease", takeLease, t.plainLease())
		}
	case acquiring:
		t.call("acquires Redis", acquireKey)
	case confirming:
		if t.lease.holder == t.self {
			l := t.plainLease()
			l.epoch, l.needsRedis = t.me().epoch, true
			t.write("confirms its epoch", beginTerm, l)
		}
	}
}

// leadAsOld does nothing about another holder on the Lease. The real Pod then steps down, but may work while it is valid.
func (t turn) leadAsOld() {
	if !t.awaitsLease() && (t.lease.holder == t.self || t.lease.holder == nobody) {
		t.write("renews the Lease", renewLease, t.plainLease())
	}
	if t.awaitsRedis() {
		return
	}
	t.call("renews Redis", renewKey)
	if t.me().leaseLeft > 0 { // it knows no lock delay, and only the next renewal counts
		t.call("puts its lease back into Redis", restoreKey)
	}
}

func (t *turn) receiveAsOld(r request) {
	p, left := t.me(), t.validity(r, leaseDuration)
	switch r.operation {
	case takeLease:
		p.phase, p.view = acquiring, view{}
	case acquireKey:
		p.phase, p.redisLeft = confirming, left
		p.epoch = t.lease.epoch + 1 // the lowest that it may get: the counter in Redis can only raise it
	case renewKey:
		p.redisLeft = max(p.redisLeft, left)
	}
}
