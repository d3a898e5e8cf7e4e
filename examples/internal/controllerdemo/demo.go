package controllerdemo

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/alicebob/miniredis/v2"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/redlock"
)

// demo starts and stops replicas, and prints what happens. It checks each step against the events of the replicas.
type demo struct {
	options
	redis servers
	store *store // nil with Redlock
	crew  *crew
	began time.Time
	step  int

	embedded *miniredis.Miniredis // nil with --redis
}

func runDemo(ctx context.Context, o options) (err error) {
	interrupted := ctx
	where := ""
	var embedded *miniredis.Miniredis
	if len(o.connection.Addresses) == 0 {
		if embedded, err = startEmbedded(); err != nil {
			return err
		}
		defer embedded.Close()
		o.connection, where = connect.Config{Addresses: []string{embedded.Addr()}}, "embedded in this process, "
		o.args = append(o.args, "--redis", embedded.Addr())
	}
	if err := o.connection.ReadEnvironment(); err != nil {
		return err
	}
	o.name += "-" + strings.ToLower(rand.Text()[:8]) // runs on one Redis do not disturb each other

	d := &demo{options: o, began: time.Now(), embedded: embedded}
	if d.redis.Connection, err = connect.Open(o.connection); err != nil {
		return err
	}
	defer d.redis.Close()
	if err := d.redis.ping(ctx); err != nil {
		return err
	}
	d.store = d.redis.store(o)
	fmt.Printf("Redis: %s (%s). The lease is %s/%s, with a TTL of %v, renewed every %v.\n\n",
		where+d.redis.String(), d.redis.mode(), namespace, o.name, leaseDuration, retryPeriod)
	d.crew = newCrew(o)
	defer d.cleanUp()
	defer d.crew.killAll()
	if !o.once {
		return d.watch(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, 40*time.Second+4*leaseDuration)
	defer cancel()
	if err := d.runSteps(ctx); err != nil {
		if interrupted.Err() != nil {
			return errors.New("interrupted")
		}
		return fmt.Errorf("step %d: %w", d.step, err)
	}
	fmt.Printf("\nAll of it happened as it should, in %.1fs.\n", time.Since(d.began).Seconds())
	return nil
}

// beginStep prints the first line of a step.
func (d *demo) beginStep(format string, args ...any) {
	d.step++
	fmt.Printf("%2d. %4.1fs  %s\n", d.step, time.Since(d.began).Seconds(), fmt.Sprintf(format, args...))
}

// addLine prints another line of the current step.
func (d *demo) addLine(format string, args ...any) {
	fmt.Printf("    %4.1fs  %s\n", time.Since(d.began).Seconds(), fmt.Sprintf(format, args...))
}

// runSteps runs all steps of the demo.
func (d *demo) runSteps(ctx context.Context) error {
	first, err := d.start(ctx)
	if err != nil {
		return err
	}
	second, err := d.handover(ctx, first)
	if err != nil {
		return err
	}
	third, err := d.takeover(ctx, second)
	if err != nil {
		return err
	}
	if err := d.staleWrite(ctx, first, third); err != nil {
		return err
	}
	last, err := d.loseData(ctx, third, first.replica)
	if err != nil {
		return err
	}
	d.beginStep("%s is stopped, and the keys of this run are removed.", last.replica)
	if err := d.crew.stopAll(ctx); err != nil {
		return err
	}
	return d.removeKeys()
}

// start starts the replicas, and waits until one leads.
func (d *demo) start(ctx context.Context) (*term, error) {
	d.beginStep("%d replicas start: each is a controller-runtime manager in a process of its own.", d.replicas)
	if err := d.crew.startAll(); err != nil {
		return nil, err
	}
	d.addLine("%s", d.crew.pids())
	h := &d.crew.history
	err := d.crew.await(ctx, "all replicas run and one leads", func() bool {
		return len(h.up) == d.replicas && len(h.terms) > 0
	})
	if err != nil {
		return nil, err
	}
	return h.terms[0], d.checkLeader(ctx, h.terms[0], "")
}

// checkLeader prints who leads, and checks that only this replica works for a while.
func (d *demo) checkLeader(ctx context.Context, t *term, after string) error {
	h := &d.crew.history
	d.addLine("%s leads under epoch %d%s.", t.replica, t.epoch, after)
	terms, pieces := len(h.terms), t.pieces+3
	if err := d.crew.await(ctx, t.replica+" does its work", func() bool { return t.pieces >= pieces }); err != nil {
		return err
	}
	if n := len(h.terms); n != terms {
		return fmt.Errorf("%s leads as well as %s", h.terms[n-1].replica, t.replica)
	}
	if err := h.check(d.store != nil); err != nil {
		return err
	}
	return d.checkLease(ctx, t)
}

// checkLease compares the lease in Redis with the events of the replicas.
func (d *demo) checkLease(ctx context.Context, t *term) error {
	h, held, err := d.redis.Holder(ctx, d.key("lease"))
	if err != nil {
		return err
	}
	var record struct {
		HolderIdentity string `json:"holderIdentity"`
	}
	if err := json.Unmarshal([]byte(h.Metadata), &record); held && err != nil {
		return fmt.Errorf("the lease has the record %q: %w", h.Metadata, err)
	}
	if !held || record.HolderIdentity != t.replica || h.FencingToken != t.epoch {
		return fmt.Errorf("%s leads under epoch %d, but in Redis %q holds the lease under epoch %d (held: %v)",
			t.replica, t.epoch, record.HolderIdentity, h.FencingToken, held)
	}
	return nil
}

// handover stops the leader gracefully.
func (d *demo) handover(ctx context.Context, leader *term) (*term, error) {
	d.beginStep("%s is asked to stop (SIGTERM): it ends its work, and then releases the lease.", leader.replica)
	signalled := time.Now()
	if err := d.crew.signal(leader.replica, syscall.SIGTERM); err != nil {
		return nil, err
	}
	next, err := d.successor(ctx, leader)
	if err != nil {
		return nil, err
	}
	if e := d.crew.history.gone[leader.replica]; e.Detail != "exit status 0" {
		return nil, fmt.Errorf("%s did not end well: %s; its log ends with:\n%s", leader.replica, e.Detail, d.crew.logOf(leader.replica))
	}
	// Without a release, the next leader has to wait until the lease expires.
	took := next.began.Sub(leader.ended)
	if took > leaseDuration/2 {
		return nil, fmt.Errorf("%s began %v after %s had ended: the lease was not released", next.replica, took, leader.replica)
	}
	return next, d.checkLeader(ctx, next, fmt.Sprintf(", %v after the signal, %v after the end of %s's work",
		round(next.began.Sub(signalled)), round(took), leader.replica))
}

// takeover kills the leader.
func (d *demo) takeover(ctx context.Context, leader *term) (*term, error) {
	d.beginStep("%s is killed (SIGKILL): it can release nothing.", leader.replica)
	killed := time.Now()
	if err := d.crew.signal(leader.replica, syscall.SIGKILL); err != nil {
		return nil, err
	}
	<-d.crew.gone(leader.replica)
	asked := time.Now()
	h, held, err := d.redis.Holder(ctx, d.key("lease"))
	if err != nil {
		return nil, err
	}
	if !held {
		return nil, errors.New("the lease ended with the leader, and should have expired")
	}
	d.addLine("Its lease has %v left, until when nobody else may lead.", round(h.TTL))
	next, err := d.successor(ctx, leader)
	if err != nil {
		return nil, err
	}
	if early := asked.Add(h.TTL).Sub(next.began); early > clockTolerance {
		return nil, fmt.Errorf("%s began to lead %v before the lease of %s had run out", next.replica, early, leader.replica)
	}
	return next, d.checkLeader(ctx, next, fmt.Sprintf(", %v after the kill", round(next.began.Sub(killed))))
}

// clockTolerance allows for times that different processes have measured.
const clockTolerance = 20 * time.Millisecond

// successor waits until a leader has ended, and returns the next term.
func (d *demo) successor(ctx context.Context, leader *term) (*term, error) {
	h := &d.crew.history
	terms := len(h.terms)
	err := d.crew.await(ctx, leader.replica+" ends and another replica leads", func() bool {
		_, gone := h.gone[leader.replica]
		return gone && !leader.ended.IsZero() && len(h.terms) > terms
	})
	if err != nil {
		return nil, err
	}
	return h.terms[terms], h.check(d.store != nil)
}

// staleWrite writes like a former leader that was paused and has not noticed its loss.
func (d *demo) staleWrite(ctx context.Context, old, current *term) error {
	if d.store == nil {
		d.beginStep("Left out: the write under an old epoch. The demo's store is on the one Redis that elects, and here are %d.", len(d.redis.Nodes))
		return nil
	}
	d.beginStep("A write of %s arrives late, still under epoch %d.", old.replica, old.epoch)
	err := d.store.write(ctx, old.epoch, "a late write of "+old.replica)
	if !errors.Is(err, errStale) {
		return fmt.Errorf("the store should have refused a write under epoch %d, but: %v", old.epoch, err)
	}
	if epoch, value, err := d.store.read(ctx); err != nil || epoch != current.epoch || !strings.HasPrefix(value, current.replica) {
		return fmt.Errorf("the store should hold what %s wrote under epoch %d, not %q under %d (%v)", current.replica, current.epoch, value, epoch, err)
	}
	d.addLine("The store refuses it: it has seen epoch %d. It still accepts the writes of %s.", current.epoch, current.replica)
	pieces := current.pieces + 2
	return d.crew.await(ctx, current.replica+" continues its work", func() bool { return current.pieces >= pieces })
}

func (d *demo) cleanUp() {
	if err := d.removeKeys(); err != nil {
		fmt.Fprintln(os.Stderr, "controller: removing the keys of the demo:", err)
	}
}

// removeKeys removes the keys of this run.
func (d *demo) removeKeys() error {
	return d.redis.remove(context.Background(), d.key("lease"), d.key("epoch"), d.key("term"), d.key("timer"), d.key("history"), d.key("store"))
}

func round(d time.Duration) time.Duration { return d.Round(time.Millisecond) }

// mode describes the servers.
func (s servers) mode() string {
	if s.Mode() == redlock.ModeRedlock {
		return fmt.Sprintf("Redlock, %d of %d servers", s.Quorum(), len(s.Nodes))
	}
	return "one server"
}
