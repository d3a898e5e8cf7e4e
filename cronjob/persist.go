package cronjob

import (
	"context"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
)

// maxPersisting is how many workers may repeat a request at once. They keep their slots meanwhile,
// so the jobs on one silent primary of a Cluster could otherwise hold up all others.
const maxPersisting = maxSteps / 8

// persist sends a request again while it times out, so that one late reply does not undo the steps
// before it. It gives up after timeToRecord.
func persist[T any](ctx context.Context, w *worker, request func(context.Context) (T, error)) (T, error) {
	sent := time.Now()
	result, err := request(ctx)
	if !candidate.IsLate(err) {
		return result, err
	}
	select {
	case w.session.persisting <- struct{}{}:
		defer func() { <-w.session.persisting }()
	default:
		return result, err
	}
	end := sent.Add(timeToRecord(w.s.cfg.LeaseDuration))
	for candidate.IsLate(err) && time.Now().Before(end) && runs.AwaitRetry(ctx, sent) {
		sent = time.Now()
		result, err = request(ctx)
	}
	return result, err
}
