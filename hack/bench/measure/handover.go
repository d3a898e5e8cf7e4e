package measure

import (
	"context"
	"errors"
	"time"

	"github.com/ndyakov/go-redlock/hack/bench/servers"
)

// calm is the time that waiters have to become idle.
const calm = 500 * time.Millisecond

// handover lets Count waiters in this process queue for one key. It measures from the call of Unlock to the return of the next
// holder's Lock. Finally the last holder keeps the lease, and the commands of the waiters are counted.
func handover(ctx context.Context, t Task) (_ Result, err error) {
	s, watch, end, err := session(t)
	if err != nil {
		return Result{}, err
	}
	defer func() { err = errors.Join(err, end()) }()
	var holders []holder
	for range t.Count + 1 {
		m := s.Mutex("handover")
		holders = append(holders, func(racing context.Context, work func()) error {
			if err := m.Lock(racing); err != nil {
				return err
			}
			work()
			_ = m.Unlock(ctx) // what failed is seen by how long the next one takes
			return nil
		})
	}
	r := startRelay(ctx, t, holders)
	defer r.stop()
	if err := r.warmUp(); err != nil {
		return Result{}, err
	}
	var errs []error
	count := func() float64 {
		n, err := servers.Commands(ctx, watch)
		errs = append(errs, err)
		return float64(n)
	}
	first := count()
	samples, err := r.measure()
	if err != nil {
		return Result{}, err
	}
	last := count()
	time.Sleep(calm)
	quiet := count()
	time.Sleep(t.Idle)
	later := count()
	return Result{
		Samples: map[string][]float64{"handover": samples},
		Values: map[string]float64{ // INFO counts itself
			"commands":      (last - first - 1) / float64(len(samples)),
			"idle commands": (later - quiet - 1) / float64(t.Count) / t.Idle.Seconds(),
		},
	}, errors.Join(errs...)
}
