package redlock

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/go-logr/logr"

	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// Witness remembers what one contender has seen of a lease, from one Lock to the next: see WithLockDelay. It notices when Redis
// knows less, and then raises the counter again. It is safe for concurrent use.
type Witness struct {
	m               *Manager
	log             logr.Logger
	key, counterKey string
	keys            []wire.Arg // of state.lua

	mu       sync.Mutex
	known    uint64        // the highest fencing token
	heard    uint64        // see NoteLease
	lastTTL  time.Duration // of the last term
	nodes    []witnessed
	hasAsked bool // for the rights that are missing
}

// witnessed is what a Witness has seen on one node.
type witnessed struct {
	counter            uint64
	run                string // of the server that had this counter last
	expect             wire.Expectation
	confirmedRun       string
	forbiddenAt        time.Time // when the user was last refused the record
	historyForbiddenAt time.Time
}

// rightsInterval is how long a Witness does without the record after it was refused. Each refusal is an entry in the ACL log.
const rightsInterval = 10 * time.Minute

// NewWitness returns a Witness of the lease at key. counterKey is that of its fencing tokens, or "". log learns of a counter that
// had to be raised, and of missing rights; its zero value stands for Config.Logger. NewWitness does no I/O.
func (m *Manager) NewWitness(key, counterKey string, log logr.Logger) *Witness {
	if log.IsZero() {
		log = m.cfg.Logger
	}
	recordKey, timerKey, historyKey := wire.DelayKeys(key)
	return &Witness{
		m: m, log: log, key: key, counterKey: counterKey, nodes: make([]witnessed, len(m.peers)),
		keys: []wire.Arg{key, cmp.Or(counterKey, key), recordKey, timerKey, historyKey},
	}
}

// Holder is Manager.Holder for a contender whose leases have this TTL. If Redis has lost data, it also begins the lock delay.
func (w *Witness) Holder(ctx context.Context, ttl time.Duration) (h Holder, held bool, err error) {
	if err := checkTTL("ttl", ttl, w.m.cfg.DriftFactor); err != nil {
		return Holder{}, false, err
	}
	if err := w.admit(ctx); err != nil {
		return Holder{}, false, failed("read", w.key, err)
	}
	defer w.leave()
	h, held, err = w.m.holder(ctx, w.key, func(_ *peer, c *transport.Command) {
		c.Retryable, c.Replicated = true, true
		w.prepare(c, wire.Read, ttl, "")
	})
	w.noteToken(h.FencingToken)
	return h, held, err
}

// NoteLease tells w of a lease that it has not seen itself, and whose fencing token is atMost or lower. If Redis has no record of
// it, the lock delay begins, and later tokens exceed atMost. Otherwise nothing changes.
func (w *Witness) NoteLease(atMost uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.heard = max(w.heard, atMost)
	for i := range w.nodes {
		w.nodes[i].expect = wire.ExpectSeen
	}
}

// maxAdmitted is how many reads and acquisitions with a lock delay a Manager has in flight. Their scripts are long: thousands at
// once would time out at the server, and their releases and repetitions would keep it busy.
const maxAdmitted = 512

// admit waits for the turn of a read or an acquisition, which then calls leave. w may be nil.
func (w *Witness) admit(ctx context.Context) error {
	if w == nil {
		return nil
	}
	select {
	case w.m.admitted <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-w.m.ctx.Done():
		return ErrClosed
	}
}

func (w *Witness) leave() {
	if w != nil {
		<-w.m.admitted
	}
}

// noteToken notes a fencing token, and returns the highest one. w may be nil.
func (w *Witness) noteToken(token uint64) uint64 {
	if w == nil {
		return token
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.known = max(w.known, token)
	return w.known
}

// prepare makes c a call of the script with the lock delay. Read its reply with reportOf.
func (w *Witness) prepare(c *transport.Command, script *wire.Script, ttl time.Duration, note string, args ...wire.Arg) {
	keys, e := w.keys, w.evidence(c.Node, ttl)
	recorded := w.mayRecord(c.Node)
	if e.Note = note; !recorded {
		keys = keys[:2]
	} else if note == "" || !w.mayKeepHistory(c.Node) {
		keys = keys[:4]
	}
	c.CallScript(wire.Delayed[script], keys, slices.Concat(args, e.Args())...)
	c.Again = func(c *transport.Command, v wire.Reply, err error) bool {
		r, ok := wire.ParseReport(v)
		if ok {
			w.noteReport(c.Node, r, recorded)
		}
		switch {
		case r.Unconfirmed && r.Run != "" && c.Replicated && c.Unconfirmed() == nil:
			w.update(c.Node, func(n *witnessed) { n.confirmedRun = r.Run })
		case len(keys) == 5 && transport.IsNoPermission(err):
			w.update(c.Node, func(n *witnessed) { n.historyForbiddenAt = time.Now() })
		case recorded && w.noteForbidden(c.Node, err):
		case (script == wire.Read || script == wire.Release) && transport.IsReply(err) && transport.NotExecuted(err):
			c.Again = nil // a full server, or a slot that moves, still allows the plain script
			c.CallScript(script, keys[:1], args...)
			return true
		default:
			return false
		}
		w.prepare(c, script, ttl, note, args...)
		return true
	}
}

// reportOf reads the reply of a script with or without the lock delay.
func reportOf(v wire.Reply) wire.Report {
	if r, ok := wire.ParseReport(v); ok {
		return r
	}
	return wire.Report{Result: v}
}

func (w *Witness) evidence(node int, ttl time.Duration) wire.Evidence {
	w.mu.Lock()
	defer w.mu.Unlock()
	n := &w.nodes[node]
	e := wire.Evidence{
		TTL: max(ttl, w.lastTTL), Seen: n.counter, SeenRun: n.run, Known: max(w.known, w.heard), Expect: n.expect, ConfirmedRun: n.confirmedRun,
	}
	if w.m.cfg.Volatile {
		e.Expect = wire.ExpectAlways
	}
	if w.m.cfg.ReplicaAcks == 0 {
		e.ConfirmedRun = wire.AnyRun
	}
	return e
}

func (w *Witness) noteReport(node int, r wire.Report, recorded bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	n := &w.nodes[node]
	if r.Counter >= n.counter {
		n.counter, n.run = r.Counter, r.Run
	}
	if r.TTL > 0 {
		n.expect, w.lastTTL = wire.ExpectSeen, r.TTL
	}
	if r.Raised {
		w.m.logAside(w.log, "Raised a counter that Redis had lost", "key", w.counterKey, "node", node, "to", r.Counter)
	}
	if !w.hasAsked && (!recorded || transport.ForbidsCommand(r.InfoRefusal)) {
		w.hasAsked = true
		w.m.logAside(w.log, "The Redis user lacks rights: not every lease that Redis loses is noticed", "node", node,
			"allow", fmt.Sprintf("~%s ~%s +info", w.keys[2], w.keys[3]))
	}
}

// mayRecord reports whether scripts may use the record and the timer on a node. w may be nil.
func (w *Witness) mayRecord(node int) (may bool) {
	if w != nil {
		w.update(node, func(n *witnessed) { may = n.forbiddenAt.IsZero() || time.Since(n.forbiddenAt) > rightsInterval })
	}
	return may
}

func (w *Witness) mayKeepHistory(node int) (may bool) {
	w.update(node, func(n *witnessed) { may = time.Since(n.historyForbiddenAt) > rightsInterval })
	return may && !w.m.cfg.NoHistory
}

// noteForbidden reports whether err may mean that the user has no right to the record.
func (w *Witness) noteForbidden(node int, err error) bool {
	if !transport.IsNoPermission(err) {
		return false
	}
	w.update(node, func(n *witnessed) { n.forbiddenAt = time.Now() })
	return true
}

func (w *Witness) update(node int, change func(*witnessed)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change(&w.nodes[node])
}
