package redlock

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/go-logr/logr"

	"github.com/ndyakov/go-redlock/internal/warning"
	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
	"github.com/ndyakov/go-redlock/redlock/internal/witness"
)

// Witness remembers what one contender has seen of a lease, from one Lock to the next: see WithLockDelay. It notices when Redis has lost
// data, and then raises the counter again. It is safe for concurrent use.
type Witness struct {
	m               *Manager
	log             logr.Logger
	key, counterKey string
	keys            []wire.Arg // keys is the result of wire.ScriptKeys.
	memory          *witness.Memory
	askForRights    sync.Once

	warnsThroughSlog bool // Without a logger, the warning of a Redis without persistence goes to slog's default logger.
}

// NewWitness returns a Witness of the lease at key. counterKey is the key of its fencing counter, or "". log receives messages about raised
// counters and missing permissions; its zero value selects Config.Logger. NewWitness does no I/O.
func (m *Manager) NewWitness(key, counterKey string, log logr.Logger) *Witness {
	if log.IsZero() {
		log = m.cfg.Logger
	}
	return &Witness{
		m: m, log: log, key: key, counterKey: counterKey, keys: wire.ScriptKeys(key, counterKey),
		memory: witness.New(witness.Config{Nodes: len(m.peers), Volatile: m.cfg.Volatile, NeedsReplicas: m.cfg.ReplicaAcks > 0}),
	}
}

// Holder is Manager.Holder for a contender whose leases have this TTL. If Redis has lost data, it also starts the lock delay, and asks a
// holder whose fencing token is lower than an earlier one to release the lease.
func (w *Witness) Holder(ctx context.Context, ttl time.Duration) (h Holder, held bool, err error) {
	return w.holder(ctx, ttl, nil)
}

func (w *Witness) holder(ctx context.Context, ttl time.Duration, x *exchange) (h Holder, held bool, err error) {
	if err := checkTTL("ttl", ttl, w.m.cfg.DriftFactor); err != nil {
		return Holder{}, false, err
	}
	if err := w.admit(ctx); err != nil {
		return Holder{}, false, failed("read", w.key, err)
	}
	defer w.leave()
	highest := w.recordToken(0) // This comes before the read, whose answer may be older than a token that is recorded meanwhile.
	s, err := w.m.read(ctx, w.key, x, func(_ *peer, c *transport.Command) {
		c.Retryable, c.Replicated = true, true
		w.prepare(c, wire.Read, ttl, "", x)
	})
	if err != nil {
		return Holder{}, false, err
	}
	h, held = s.holder()
	if !x.request().IsSecondary {
		w.recordToken(h.FencingToken)
	}
	x.change(func() { x.answers.Requested = s.isRequested() })
	if w.counterKey == "" || x.request().IsSecondary {
		return h, held, nil
	}
	if asked, _ := w.m.supersede(ctx, s, w.key, w.counterKey, highest); asked { // After a failure the next read asks again.
		w.m.logAside(w.log, "Asked the leader to step down: Redis had lost the counter", "epoch", h.FencingToken, "highest", highest)
	}
	return h, held, nil
}

// NoteLease tells w about a lease that it has not seen itself, and whose fencing token is atMost or lower. If Redis has no record of it,
// the lock delay starts, and later tokens exceed atMost. Otherwise nothing changes.
//
// Deprecated: It exists for package shards. Use WithFenceFloor for tokens that you know, and Config.Volatile for a Redis that can lose
// data.
func (w *Witness) NoteLease(atMost uint64) { w.recordLease(atMost) }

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

// recordToken records a fencing token, and returns the highest one. w may be nil.
func (w *Witness) recordToken(token uint64) uint64 {
	if w == nil {
		return token
	}
	return w.memory.RecordToken(token)
}

// prepare makes c a call of the script with the lock delay, whose reply is a wire.Report. entry is that of the history, or "".
func (w *Witness) prepare(c *transport.Command, script *wire.Script, ttl time.Duration, entry string, x *exchange, args ...wire.Arg) {
	keys := w.memory.Allowed(c.Node, time.Now())
	if entry == "" || w.m.cfg.NoHistory {
		keys = min(keys, witness.WithRecord)
	}
	e := w.memory.Evidence(c.Node, ttl)
	e.Entry, e.Margin, e.Request = entry, x.margin(&w.m.cfg), x.request()
	if e.Request.IsSecondary {
		e.ConfirmedReplID, c.Replicated = wire.AnyReplID, false
		e.Known = 0 // A counter must show where a term has been, so a node gets back only what it has had.
	}
	c.CallScript(wire.Delayed[script], w.keys[:keys], slices.Concat(args, e.Args())...)
	c.NeedsInfo = true
	c.Again = func(c *transport.Command, v wire.Reply, err error) bool {
		r, ok := wire.ParseReport(v)
		if ok {
			w.recordReport(c.Node, r, keys, e.Request.IsSecondary)
			x.recordReport(c.Node, script, r)
		}
		if r.IsReplica { // A Service may lead the next connection to the primary.
			w.m.peers[c.Node].DiscardIdle()
		}
		switch {
		case r.Unconfirmed && r.ReplID != "" && c.Replicated && c.Unconfirmed() == nil:
			w.memory.RecordConfirmed(c.Node, r.ReplID)
		case w.recordForbidden(c.Node, keys, err):
		case e.Request.Place != nil: // The plain script would not say which server has answered.
			return false
		case (script == wire.Read || script == wire.Release) && transport.IsReply(err) && transport.NotExecuted(err):
			c.Again, c.NeedsInfo = nil, false // A server that is full, or whose slot is moving, still allows the plain script.
			c.CallScript(script, w.keys[:1], args...)
			return true
		default:
			return false
		}
		w.prepare(c, script, ttl, entry, x, args...)
		return true
	}
}

func (w *Witness) recordReport(node int, r wire.Report, keys witness.Keys, isSecondary bool) {
	seen := r
	if isSecondary {
		seen.Counter = soundOrZero(r.Counter)
	}
	w.memory.RecordReport(node, seen)
	if r.Restored {
		w.m.logAside(w.log, "Raised a counter that Redis had lost", "key", w.counterKey, "node", node, "to", r.Counter)
	}
	switch {
	case keys == witness.WithoutRecord:
		w.askForRights.Do(func() {
			w.m.logAside(w.log, "The Redis user lacks permissions: not every lease that Redis loses is noticed", "node", node,
				"allow", fmt.Sprintf("~%s ~%s +info", w.keys[wire.RecordKey], w.keys[wire.TimerKey]))
		})
	case isSecondary: // Another store decides who leads, so no warning is needed.
	case r.ReplID == "":
		w.warnWithoutID(node)
	case !w.m.cfg.Volatile:
		w.warnWithoutPersistence(node)
	}
}

// warningLog returns the logger for what a Manager says once, of all its leases.
func (w *Witness) warningLog() logr.Logger {
	if log := w.m.cfg.Logger; log.Enabled() {
		return log
	}
	return w.log
}

// warnWithoutID logs once for each Manager that a node cannot be told from its replica.
func (w *Witness) warnWithoutID(node int) {
	log := w.warningLog()
	if !log.Enabled() || w.m.warnedOfID.Swap(true) {
		return
	}
	remedy := "fence the writes that matter, or use a server whose INFO shows master_replid or run_id"
	if w.m.peers[node].ForbidsInfo() {
		remedy = "allow +info to the Redis user"
	}
	w.m.logAside(log, "Redis does not tell its ID, so a failover that loses writes can give two leaders for some seconds",
		"node", node, "remedy", remedy)
}

// warnWithoutPersistence logs once for each Manager if a node needs Config.Volatile. It does not wait for the answer. CONFIG GET
// would tell more, but candidates have no right to it.
func (w *Witness) warnWithoutPersistence(node int) {
	p, log := w.m.peers[node], w.warningLog()
	if !log.Enabled() && !w.warnsThroughSlog || p.askedForPersistence.Swap(true) {
		return
	}
	const message = "Redis has appendonly no, so a restart can give two leaders and repeat epochs: " +
		"set redlock.Config.Volatile, or the flag that ends in volatile; see docs/redis.md"
	p.AskInfo(w.key, "persistence", func(info string) {
		switch {
		case !strings.Contains(info, "aof_enabled:0") || w.m.warnedOfPersistence.Swap(true):
		case log.Enabled():
			w.m.logAside(log, message, "node", node)
		default:
			warning.Log(warning.Never, message, slog.Int("node", node))
		}
	})
}

// recordForbidden reports whether err may mean that the user has no right to one of the keys, and fewer keys may work.
func (w *Witness) recordForbidden(node int, keys witness.Keys, err error) bool {
	return transport.IsNoPermission(err) && w.memory.RecordForbidden(node, keys, time.Now())
}

// mayRecord reports whether scripts may use the record and the timer on a node. w may be nil.
func (w *Witness) mayRecord(node int) bool {
	return w != nil && w.memory.Allowed(node, time.Now()) >= witness.WithRecord
}
