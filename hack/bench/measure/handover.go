package measure

import (
	"context"
	"errors"
	"time"

	"github.com/ndyakov/go-redlock/hack/bench/contender"
)

// calm is the time that waiters have to become idle.
const calm = 500 * time.Millisecond

// handover lets Count waiters in this process queue for one key. It measures from the call of Unlock to the return of the next
// holder's Lock. Finally the last holder keeps the lease, and the commands of the waiters are counted.
func handover(ctx context.Context, t Task) (_ Result, err error) {
	s, err := contender.Open(t.Contender, t.Settings)
	if err != nil {
		return Result{}, err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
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
	samples, err := r.measure()
	if err != nil {
		return Result{}, err
	}
	time.Sleep(calm)
	commands, err := idleCommands(ctx, t)
	return Result{
		Samples: map[string][]float64{"handover": samples},
		Values:  map[string]float64{"idle commands": commands / float64(t.Count) / t.Idle.Seconds()},
	}, err
}
