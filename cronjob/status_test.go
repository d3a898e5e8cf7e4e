package cronjob

import (
	"context"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
)

func resultsOf(s Status) (results []Result) {
	for _, r := range s.Runs {
		results = append(results, r.Result)
	}
	return results
}

func TestOnChangeThatBlocksDelaysNoRun(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		cfg := w.start(0).scheduler.cfg
		cfg.OnChange = func(ctx context.Context, _ string) { <-ctx.Done() }
		s, _ := New(cfg, w.job(hourly, 0))
		ctx, cancel := context.WithTimeout(t.Context(), 130*time.Minute)
		defer cancel()
		if err := s.Run(ctx); err != nil {
			t.Error(err)
		}
		w.wantRuns(time.Hour, 1, 2)
	})
}

func TestSetInAnOutageCallsOnChangeNoMoreOften(t *testing.T) { // a reconciler would wake itself for ever
	inBothModes(t, func(t *testing.T, w *world) {
		r := w.start(0, w.job(hourly, 0))
		r.each((*bubble.Link).Cut)
		w.sleepUntil(10 * time.Minute)
		before := r.changes.Load()
		for range 50 {
			setOn(t, w.job(hourly, 0), r)
			time.Sleep(time.Second)
		}
		if n := r.changes.Load() - before; n > 1 {
			t.Errorf("%d calls", n)
		}
	})
}
