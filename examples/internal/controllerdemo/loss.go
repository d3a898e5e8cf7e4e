package controllerdemo

import (
	"context"
	"fmt"
	"time"
)

// loseData empties the embedded Redis under a leader and a follower, and returns the term after that.
func (d *demo) loseData(ctx context.Context, leader *term, follower string) (*term, error) {
	if d.embedded == nil {
		d.beginStep("Left out: the loss of all data. The demo empties only its embedded Redis.")
		return leader, nil
	}
	d.beginStep("%s starts again, and follows. Then Redis loses all its data.", follower)
	if err := d.rejoin(ctx, follower, leader); err != nil {
		return nil, err
	}
	d.crew.expectEnd(leader.replica) // a manager ends when it loses its lease
	d.embedded.FlushAll()
	lost := time.Now()
	d.addLine("The lease and the counter are gone, but %s remembers them: it waits while %s may still work.", follower, leader.replica)
	next, err := d.successor(ctx, leader)
	if err != nil {
		return nil, err
	}
	return next, d.checkLeader(ctx, next, fmt.Sprintf(", %v after the loss, %v after the end of %s's work",
		round(next.began.Sub(lost)), round(next.began.Sub(leader.ended)), leader.replica))
}

// rejoin starts a replica again, and gives it time to observe the leader. One that has observed nothing would need
// redlock.Config.Volatile.
func (d *demo) rejoin(ctx context.Context, name string, leader *term) error {
	h := &d.crew.history
	delete(h.up, name)
	if err := d.crew.start(name); err != nil {
		return err
	}
	if err := d.crew.await(ctx, name+" runs", func() bool { return h.up[name] }); err != nil {
		return err
	}
	pieces := leader.pieces + 6
	return d.crew.await(ctx, leader.replica+" continues its work", func() bool { return leader.pieces >= pieces })
}
