package redlock

import (
	"time"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/hook"
	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock/internal/notify"
)

// subscription implements hook.Subscription.
type subscription struct {
	m     *Manager
	heard *notify.Watch
}

func (m *Manager) subscribe(key string, wake func()) subscription {
	heard := notify.NewWatchFunc(wire.ReleaseChannel(key), len(m.peers), func(n notify.Notices) {
		switch isCertain := n.Released || n.MayHaveMissed; {
		case isCertain && m.Mode() == ModeSingle:
			wake()
		case isCertain:
			time.AfterFunc(backoff.UpTo(releaseJitter), wake)
		case n.ReleasedOnSome:
			time.AfterFunc(quorumNoticeTimeout, wake)
		}
	})
	for _, p := range m.peers {
		p.listener.Add(heard)
	}
	return subscription{m, heard}
}

func (s subscription) Take() hook.News {
	n := s.heard.Notices()
	if n.ReleasedOnSome || n.MayHaveMissed { // An unconditional Clear could drop a notice that has just come.
		s.heard.Clear()
	}
	return hook.News{IsReleased: n.ReleasedOnSome, HadGap: n.MayHaveMissed, IsUnsubscribed: !n.Subscribed}
}

func (s subscription) KeepDuring(send func()) {
	for _, p := range s.m.peers {
		inner := send
		send = func() { p.listener.KeepDuring(inner) }
	}
	send()
}

func (s subscription) Close() {
	for _, p := range s.m.peers {
		p.listener.Remove(s.heard)
	}
}
