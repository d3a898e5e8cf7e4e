package candidate

import (
	"cmp"
	"context"

	"github.com/ndyakov/go-redlock/internal/backoff"
)

// publisher has the metadata that a term stores in its lease.
type publisher struct {
	// first is what the acquisition has stored.
	first Metadata

	// current holds the latest metadata, or nil for first. A change takes it out, so that the channel is also the lock.
	current chan *Metadata

	isPinned bool   // The leader was named as a successor.
	stopRank func() // The function is nil unless publishRank runs.
}

func newPublisher(first Metadata) publisher {
	p := publisher{first: first, current: make(chan *Metadata, 1)}
	p.current <- nil
	return p
}

func (p *publisher) stopPublishingRank() {
	if p.stopRank != nil {
		p.stopRank()
	}
}

// Proclaim replaces the advertised value. Its errors are those of redlock.Lock.SetMetadata.
func (t *Term) Proclaim(ctx context.Context, value string) error {
	return t.publish(ctx, func(m *Metadata) { m.Advertised = value })
}

// publish changes the metadata of the lease. Calls take turns, so that none undoes the change of another.
func (t *Term) publish(ctx context.Context, change func(*Metadata)) error {
	select {
	case latest := <-t.metadata.current:
		m := *cmp.Or(latest, &t.metadata.first)
		change(&m)
		defer func() { t.metadata.current <- &m }()
		return t.Lease.SetMetadata(ctx, m.encode())
	case <-ctx.Done():
		return ctx.Err()
	}
}

// startPublishingRank runs publishRank until the lease or the term ends, unless the rank cannot differ from the one that is stored.
func (t *Term) startPublishingRank() {
	if t.candidate.ability == nil && !t.metadata.isPinned {
		return
	}
	held, cancel := t.Lease.Context(context.Background())
	t.metadata.stopRank = cancel
	go t.publishRank(held)
}

// publishRank stores the rank of t in its lease whenever it changes, until ctx ends.
func (t *Term) publishRank(ctx context.Context) {
	c, stored, isUncertain := t.candidate, t.metadata.first.Rank, false
	for ctx.Err() == nil {
		recovered, unhealthy := c.ability.Recovered(), c.ability.Unhealthy()
		rank := t.rank()
		if rank != stored || isUncertain {
			if isUncertain = t.publish(ctx, func(m *Metadata) { m.Rank = rank }) != nil; isUncertain {
				backoff.Sleep(ctx, RetryAfter(c.cfg.RetryPeriod))
				continue
			}
			stored = rank
		}
		if c.ability == nil {
			return
		}
		changed := unhealthy
		if rank.Unable {
			changed = recovered
		}
		select {
		case <-changed.Done():
		case <-ctx.Done():
		}
	}
}

// rank returns the current rank of the leader.
func (t *Term) rank() Rank {
	r := t.candidate.Rank()
	r.Pinned = t.metadata.isPinned
	return r
}
