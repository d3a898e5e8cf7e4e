//go:build model

package twostores

// This file has the steps of a Pod with client-go's own Lease. An old Pod treats the Lease in the same way.

func (t turn) followAsStock() {
	t.watchLease()
	if t.findsLeaseFree() {
		t.recordPlainTakeover()
		t.write("takes the Lease", beginTerm, t.plainLease())
	}
}

func (t turn) leadAsStock() {
	if !t.awaitsLease() && t.lease.holder == t.self {
		t.write("renews the Lease", renewLease, t.plainLease())
	}
}

func (t turn) watchLease() {
	if v := &t.me().view; !v.isOf(t.lease) {
		*v = view{version: notFound}
		if t.lease.exists {
			v.version = latest
		}
		t.did("reads the Lease")
	}
}

// findsLeaseFree is the rule of client-go.
func (t *turn) findsLeaseFree() bool {
	v, l := t.me().view, t.lease
	return v.isOf(l) && (l.holder == nobody || l.holder == t.self || v.unchanged >= l.duration)
}

// plainLease keeps the annotations. The mark among them no longer counts, because the renewTime changes.
func (t *turn) plainLease() lease {
	l := t.lease
	l.holder, l.duration, l.mark = t.self, leaseDuration, noServer
	return l
}
