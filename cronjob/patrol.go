package cronjob

import (
	"time"

	"github.com/ndyakov/go-redlock/internal/backoff"
)

// A restart of Redis breaks the subscription, and so wakes all workers. FLUSHDB breaks nothing, and
// an idle worker would notice it only at its next tick. So the Scheduler regularly checks one record.
// It takes the record that it has not read for the longest time: each restored record has been read
// since the loss.

// patrolInterval leaves time for a lock delay, so that lost records are back within two minutes.
const patrolInterval = time.Minute

// patrol checks for a loss of data until the session ends.
func (s *Scheduler) patrol(session *session) {
	for backoff.Sleep(session.ctx, patrolInterval) {
		workers := s.workersOf(session)
		if w := leastRecentlyRead(workers); w != nil && w.hasLostRecord() {
			for _, w := range workers {
				w.suspectLoss()
			}
		}
	}
}

// leastRecentlyRead returns one of the workers that believe that Redis has their record, or nil.
func leastRecentlyRead(workers []*worker) (oldest *worker) {
	var oldestAt time.Time
	for _, w := range workers {
		f := w.snapshot()
		isStored := !f.record.IsEmpty() && f.lost == nil
		if isStored && !f.isRunning && (oldest == nil || f.readAt.Before(oldestAt)) {
			oldest, oldestAt = w, f.readAt
		}
	}
	return oldest
}

// hasLostRecord reports whether Redis answers, and lacks the job's record.
func (w *worker) hasLostRecord() (isLost bool) {
	w.notices.KeepDuring(func() {
		hasRecord, err := persist(w.ctx, w, w.redis.HasRecord)
		isLost = err == nil && !hasRecord
	})
	if !isLost { // In a Cluster, the next record may be on another primary.
		w.update(func(f *facts) { f.readAt = time.Now() })
	}
	return isLost
}

// suspectLoss makes the worker read Redis as it does after a restart.
func (w *worker) suspectLoss() {
	w.mayHaveLostData.Store(true)
	w.wake()
}
