package redlock

import (
	"context"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock/internal/history"
	"github.com/ndyakov/go-redlock/redlock/internal/quorum"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// WithIdentity names the holder of a lease WithLockDelay, for Manager.History and Manager.RequestHandover. The history is one more key,
// which ends in ":history". A Redis user without permission for that key still gets the lease.
func WithIdentity(identity string) LockOption {
	return func(o *lockOptions) { o.identity = identity }
}

// EndReason says why a Term has ended. The term of a job or a command has its result instead, such as "failed" or "exit code 7".
type EndReason string

const (
	EndReleased    EndReason = "released"
	EndSteppedDown EndReason = "stepped down"
	EndUnhealthy   EndReason = "unhealthy"
	EndOutranked   EndReason = "outranked"      // The leader stepped down for a candidate with a higher priority.
	EndUnable      EndReason = "unable to work" // The leader stepped down for a candidate that can work.
	EndExpired     EndReason = "expired"        // The lease was not renewed: its holder died, was paused, or could not reach Redis or the API server.
	EndCrashed     EndReason = "crashed"        // The holder died, and the next process in its container ended the term.
	EndGone        EndReason = "gone"           // The lease was deleted, or Redis lost it.
)

// Term is one lease in a history. Its times come from the holders' clocks.
type Term struct {
	Epoch    uint64    `json:"epoch"`    // Epoch is the fencing token.
	Identity string    `json:"identity"` // Identity is truncated to 256 bytes.
	Start    time.Time `json:"start"`
	End      time.Time `json:"end,omitzero"` // End is zero while the term lasts.
	Reason   EndReason `json:"reason,omitempty"`
}

// SetEndReason sets the reason that the history records for the next Unlock: EndSteppedDown or EndUnhealthy. Anything else is EndReleased.
//
// Deprecated: It exists for elections, which set the reason themselves. Use package election.
func (l *Lock) SetEndReason(reason EndReason) { l.setEndReason(reason) }

func (l *Lock) setEndReason(reason EndReason) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.latestTerm().reason = reason
}

// historyEntry is the entry of one lease. A nil *historyEntry stands for none.
type historyEntry struct{ atomic.Pointer[wire.Entry] }

func newHistoryEntry(identity string, copied *wire.CopyRequest) *historyEntry {
	if identity == "" {
		return nil
	}
	start := time.Now()
	if copied != nil {
		start = copied.Began
	}
	e := new(historyEntry)
	e.Store(&wire.Entry{ID: strconv.FormatUint(rand.Uint64()>>24, 16), Start: start.UnixMilli(), Identity: identity})
	return e
}

func (e *historyEntry) String() string {
	if e == nil {
		return ""
	}
	return e.Load().String()
}

// recordEnd completes the entry of a term that has just ended. The caller holds Lock.mu.
func (t *term) recordEnd() {
	if t.lease.entry == nil {
		return
	}
	reason := EndReleased
	switch {
	case t.state == lost && ReasonForLoss(t.endErr) == LossGone:
		reason = EndGone
	case t.state == lost:
		reason = EndExpired
	case t.reason == EndUnhealthy:
		reason = EndUnhealthy
	case t.reason == EndSteppedDown || t.request.isSet:
		reason = EndSteppedDown
	}
	e := *t.lease.entry.Load()
	e.Fence, e.End, e.Reason = t.fence, earlier(time.Now(), t.until.Time()).UnixMilli(), string(reason)
	t.lease.entry.Store(&e)
}

// recordEnding replaces the reason of an entry that has ended, if the candidate has given one. A lost lease keeps its reason,
// unless the entry is dropped.
func (e *historyEntry) recordEnding(ending wire.Ending, isLost bool) {
	if e == nil {
		return
	}
	entry := *e.Load()
	switch {
	case ending.Effect == wire.DropEntry:
		entry.Reason = ""
	case isLost:
	case ending.Effect == wire.DeleteHistory:
		entry.Reason = wire.ForgottenReason
	case ending.Result != "":
		entry.Reason = ending.Result
	}
	e.Store(&entry)
}

// History returns the recent terms of the lease at key that had WithIdentity, oldest first: about 100, from the last 30 days. counterKey
// may be "". If too few nodes respond, the error is ErrInconclusive.
func (m *Manager) History(ctx context.Context, key, counterKey string) ([]Term, error) {
	if err := m.checkReady(ctx); err != nil {
		return nil, failed("read", key, err)
	}
	keys, now := wire.ScriptKeys(key, counterKey), time.Now()
	ph := m.broadcast(ctx, func(_ *peer, c *transport.Command) {
		c.CallScript(wire.History, keys, now.UnixMilli())
		c.Retryable = true
	})
	var lists [][]wire.Entry
	v := &ph.votes
	err := ph.collect(ctx, ph.timeout, func(a answer) bool {
		if entries := wire.ParseHistory(a.value); len(entries) > 0 {
			lists = append(lists, entries)
		}
		v.Count(a.node, true, a.err)
		return false // Every node may add entries, so a majority does not end the wait.
	})
	if err != nil {
		return nil, failed("read", key, err)
	}
	if v.Close(ph.unanswered) != quorum.Granted {
		return nil, v.error("read", key, ErrInconclusive)
	}
	terms := []Term{}
	for _, e := range history.Merge(lists, m.Quorum()-len(m.peers)+len(lists), now.Add(-wire.TimerKeep).UnixMilli()) {
		t := Term{Epoch: e.Fence, Identity: e.Identity, Start: time.UnixMilli(e.Start), Reason: EndReason(e.Reason)}
		if e.Reason != "" {
			t.End = time.UnixMilli(e.End)
		}
		terms = append(terms, t)
	}
	return terms, nil
}
