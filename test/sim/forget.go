package sim

import (
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/alicebob/miniredis/v2/server"
)

// newForgetfulPlan returns a plan of electors whose nodes lose keys and return to older states. Neither may give a second leader.
func newForgetfulPlan(seed uint64) plan {
	p, r := newPlan(seed), rand.New(rand.NewPCG(seed, 1))
	p.forgetful, p.electors, p.volatile = true, all(p.candidates), r.IntN(3) > 0
	p.floor = p.floor && !p.volatile
	for range 1 + r.IntN(3) {
		f := fault{what: "eviction", act: evict, nodes: some(r, p.nodes), keys: some(r, 2)}
		f.from = time.Duration(r.Int64N(int64(p.length)))
		f.to = f.from
		if r.IntN(2) == 0 {
			f.nodes = all(p.nodes)
		}
		switch chance := r.IntN(4); {
		case !p.volatile:
		case chance == 0:
			f.keys = some(r, len(storedKeys))
		case chance == 1:
			f.what, f.keys = "flush", all(len(storedKeys))
		default:
			f.what, f.act, f.to = "rollback", rollBack, min(f.from+time.Duration(r.Int64N(int64(2*p.ttl))), p.length)
		}
		p.faults = append(p.faults, f)
	}
	return p
}

// storedKeys are all keys of the election. The first two have a TTL.
var storedKeys = []string{keys.Lease, "{/sim}:timer", "{/sim}:term", keys.Epoch}

func (w *world) evict(f fault) {
	w.judge.deleted()
	for i, key := range storedKeys {
		if f.keys.has(i) {
			w.eachNode(f, func(m *miniredis.Miniredis) { m.Del(key) })
		}
	}
}

// snapshot returns a function that restarts the nodes with the data that they have now.
func (w *world) snapshot(f fault) (restore func()) {
	loads := make(map[*miniredis.Miniredis]func(*miniredis.Miniredis))
	w.eachNode(f, func(m *miniredis.Miniredis) { loads[m] = save(m) })
	return func() {
		w.judge.deleted()
		w.judge.gone(nil) // a lease of the past has no holder
		for m, load := range loads {
			newRun(m, nil)
			load(m)
		}
	}
}

// save returns a function that replaces the data of a server by that which m has now.
func save(m *miniredis.Miniredis) (load func(*miniredis.Miniredis)) {
	saved, values, ttls := time.Now(), make(map[string]string), make(map[string]time.Duration)
	for _, key := range m.Keys() {
		values[key], _ = m.Get(key)
		ttls[key] = m.TTL(key)
	}
	return func(to *miniredis.Miniredis) {
		to.FlushAll()
		for key, ttl := range ttls {
			if left := ttl - time.Since(saved); ttl == 0 {
				_ = to.Set(key, values[key])
			} else if left > 0 {
				_ = to.Set(key, values[key])
				to.SetTTL(key, left)
			}
		}
	}
}

// newRun gives a server what miniredis lacks: a replication ID, and a number of replicas that confirm writes, if replicas is not nil.
func newRun(m *miniredis.Miniredis, replicas *atomic.Int32) {
	flushScripts(m) // which also starts it
	info := fmt.Sprintf("master_replid:%x", rand.Uint64())
	m.Server().SetPreHook(func(p *server.Peer, command string, _ ...string) bool {
		switch {
		case command == "INFO":
			p.WriteBulk(info)
		case command == "WAIT" && replicas != nil:
			p.WriteInt(int(replicas.Load()))
		default:
			return false
		}
		return true
	})
}
