package transport

import (
	"slices"
	"time"
)

// gathering decides when commands wait in the queue, so that they share a connection.
//
// A batch that finds no idle connection waits for a new one, even if another becomes free. Behind slow Sentinels that takes longer than a
// lease lasts. Meanwhile one busy caller could take the free connection again and again, and all other leases would be lost.
type gathering struct {
	inFlight   []time.Time // The batches in flight were sent at these times, the oldest first.
	lateAnswer time.Time   // The last late answer arrived at this time.
	until      time.Time   // No batch starts before this time.
}

func (g *gathering) recordSend(sent time.Time) { g.inFlight = append(g.inFlight, sent) }

func (g *gathering) recordEnd(sent time.Time) {
	if i := slices.Index(g.inFlight, sent); i >= 0 {
		g.inFlight = slices.Delete(g.inFlight, i, i+1)
	}
}

// recordLateAnswer begins to gather if the answered batch has overtaken a much older one, which probably waits for a connection. Two
// timeouts are enough for each failing renewal to queue its next attempt.
func (g *gathering) recordLateAnswer(sent, now time.Time, timeout time.Duration) {
	g.lateAnswer = now
	hasOvertaken := len(g.inFlight) > 0 && sent.Sub(g.inFlight[0]) > timeout
	if hasOvertaken && now.After(g.until) {
		g.until = now.Add(min(now.Sub(sent), 2*timeout))
	}
}

// recordRoundTrip records the result of a batch that was sent at this time. Call it before the replies are passed on, because their
// receivers may submit more commands.
func (s *sender) recordRoundTrip(sent time.Time, err error) {
	now, isAnswer := time.Now(), err == nil || IsReply(err)
	if isAnswer && now.Sub(sent) <= s.Timeout {
		s.health.recordRoundTrip(now.Sub(sent))
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case isAnswer:
		s.health.recordRoundTrip(now.Sub(sent))
		s.gathering.recordLateAnswer(sent, now, s.Timeout)
	case sent.Before(s.gathering.lateAnswer): // The node has answered since, so it still counts as slow, and not as silent.
	default:
		s.health.recordRoundTrip(0)
	}
}
