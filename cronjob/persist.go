package cronjob

import (
	"context"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
)

// persist sends a request again while it times out, so that one late reply does not undo the steps
// before it. It gives up after timeToRecord. In a longer outage it does not retry at all, because
// thousands of workers may be waiting for their turn.
func persist[T any](ctx context.Context, w *worker, request func(context.Context) (T, error)) (T, error) {
	patience := timeToRecord(w.s.cfg.LeaseDuration)
	for begin := time.Now(); ; {
		sent := time.Now()
		result, err := request(ctx)
		if ctx.Err() != nil {
			return result, err
		}
		isLate := candidate.IsLate(err)
		silentFor := w.session.recordReply(isLate)
		if !isLate || max(silentFor, time.Since(begin)) >= patience || !runs.AwaitRetry(ctx, sent) {
			return result, err
		}
	}
}

// recordReply takes the result of any worker's request. It returns for how long all requests have
// timed out.
func (s *session) recordReply(isLate bool) (silentFor time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.timeouts.Record(isLate)
}
