package contender

import (
	"context"
	"time"

	"github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidislock"
)

// replyTimeout is how long rueidislock waits for a reply before it tries the next of several keys. With one key, its default of
// 20 ms would only cause failures on a busy machine.
const replyTimeout = time.Second

// rueidislockSession is rueidislock with the settings of its README for one Redis of version 7.0.5 or later.
type rueidislockSession struct {
	locker rueidislock.Locker
}

func openRueidislock(s Settings) (Session, error) {
	locker, err := rueidislock.NewLocker(rueidislock.LockerOption{
		ClientOption:   rueidis.ClientOption{InitAddress: []string{s.Addr}},
		KeyValidity:    s.TTL,
		KeyMajority:    1,
		NoLoopTracking: true,
		TryNextAfter:   replyTimeout,
	})
	if err != nil {
		return nil, err
	}
	return &rueidislockSession{locker: locker}, nil
}

func (r *rueidislockSession) Mutex(name string) Mutex {
	return &rueidislockMutex{locker: r.locker, name: name}
}

func (r *rueidislockSession) Close() error {
	r.locker.Close()
	return nil
}

type rueidislockMutex struct {
	locker rueidislock.Locker
	name   string
	cancel context.CancelFunc
}

func (m *rueidislockMutex) TryLock(ctx context.Context) (err error) {
	_, m.cancel, err = m.locker.TryWithContext(context.WithoutCancel(ctx), m.name)
	return err
}

// The lease must not end with ctx, but rueidislock derives its context from the one passed to it.
func (m *rueidislockMutex) Lock(ctx context.Context) (err error) {
	waiting, stop := context.WithCancel(context.WithoutCancel(ctx))
	keep := context.AfterFunc(ctx, stop)
	defer keep()
	_, m.cancel, err = m.locker.WithContext(waiting, m.name)
	return err
}

func (m *rueidislockMutex) Unlock(context.Context) error {
	m.cancel()
	return nil
}
