package measure

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ndyakov/go-redlock/hack/bench/contender"
	"github.com/ndyakov/go-redlock/hack/bench/stat"
)

// renewalsAndHandovers measures the handovers of succession, and ten times as many renewals of one lease.
func renewalsAndHandovers(ctx context.Context, t Task) (result Result, err error) {
	if result, err = succession(ctx, t); err != nil {
		return result, err
	}
	s, err := contender.Open(t.Contender, t.Settings)
	if err != nil {
		return result, err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	m, ok := s.Mutex("renewals").(interface {
		contender.Mutex
		Extend(context.Context, time.Duration) error
	})
	if !ok {
		return result, fmt.Errorf("%s cannot renew a lease", t.Contender)
	}
	for err = m.TryLock(ctx); err == nil && len(result.Samples["renewal"]) < 10*t.Repeat; {
		begin := time.Now()
		err = m.Extend(ctx, t.TTL)
		result.Samples["renewal"] = append(result.Samples["renewal"], float64(time.Since(begin)))
	}
	result.Values = make(map[string]float64)
	for key, samples := range result.Samples {
		result.Values[key] = stat.Percentile(samples, 50)
	}
	return result, errors.Join(err, m.Unlock(ctx))
}
