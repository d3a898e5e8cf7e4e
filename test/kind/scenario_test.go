//go:build kind

package kind

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"sigs.k8s.io/e2e-framework/pkg/envconf"
	"sigs.k8s.io/e2e-framework/pkg/features"
)

// The operator has the default durations.
const (
	leaseDuration = 15 * time.Second
	renewDeadline = 10 * time.Second
	retryPeriod   = 2 * time.Second

	patience = 3 * time.Minute // for one step, on a busy machine
)

// site runs three replicas, like a Deployment.
type site interface {
	// start starts the replicas and Redis.
	start(ctx context.Context) error
	// replicas returns the names of the replicas that must be running.
	replicas(ctx context.Context) ([]string, error)
	// stop stops a replica gracefully, as the deletion of its Pod does.
	stop(ctx context.Context, replica string) error
	// kill ends a replica with SIGKILL, and returns when it had ended, which takes a while on a busy machine.
	kill(ctx context.Context, replica string) (time.Time, error)
	// isolate disconnects a replica from Redis, without closing connections, until heal.
	isolate(ctx context.Context, replica string) (heal func() error, err error)
	// rollout replaces all replicas by a rolling update, and returns when it is complete.
	rollout(ctx context.Context) error
	// drain drains the node of a replica, and returns when all replicas run on other nodes.
	drain(ctx context.Context, replica string) error
	// close removes everything.
	close(ctx context.Context) error
	// said returns the events of all replicas so far.
	said() *timeline
}

func TestSingle(t *testing.T)  { scenario(t, "single", 1) }
func TestRedlock(t *testing.T) { scenario(t, "redlock", 3) }

// story is one deployment, and the events of its leaders.
type story struct {
	site
	name   string
	leader *term
}

// chapter is one step of a story.
type chapter struct {
	title string
	do    func(ctx context.Context) error
}

func scenario(t *testing.T, name string, servers int) {
	sideBySide(t)
	s := &story{site: newSite(t, name, servers), name: name}
	s.tell(t, []chapter{
		{"three replicas start", s.begins},
		{"the leader is asked to end", s.deleted},
		{"the leader is killed", s.isKilled},
		{"the leader is disconnected from Redis", s.isIsolated},
		{"a rolling update", s.isRolledOut},
		{"the leader's node is drained", s.isDrained},
	})
}

// tell runs the chapters until one fails, and removes the deployment.
func (s *story) tell(t *testing.T, chapters []chapter) {
	builder := features.New(s.name)
	for _, c := range chapters {
		builder.Assess(c.title, s.step(c.title, c.do))
	}
	feature := builder.
		Teardown(func(ctx context.Context, t *testing.T, _ *envconf.Config) context.Context {
			t.Logf("what the replicas said:\n%s", s.said())
			if err := s.close(context.WithoutCancel(ctx)); err != nil {
				t.Error(err)
			}
			return ctx
		}).
		Feature()
	environment.Test(t, feature)
}

// step runs one step with a time limit, and checks what must hold after each.
func (s *story) step(what string, do func(ctx context.Context) error) features.Func {
	return func(ctx context.Context, t *testing.T, _ *envconf.Config) context.Context {
		t.Helper()
		bounded, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		err := do(bounded)
		if err == nil {
			err = s.said().judge(bounded)
		}
		if err != nil {
			t.Fatalf("%s, %s: %v", s.name, what, err)
		}
		return ctx
	}
}

func (s *story) begins(ctx context.Context) (err error) {
	if err := s.start(ctx); err != nil {
		return err
	}
	s.leader, err = s.said().leader(ctx, nil)
	return err
}

// settle waits until there are three replicas, and the followers wait for a release. After client-go has first observed a leader,
// it reads the lease again one RetryPeriod later, and waits from then on.
func (s *story) settle(ctx context.Context) error {
	for {
		names, err := s.replicas(ctx)
		if err != nil {
			return err
		}
		if len(names) == 3 {
			return sleep(ctx, 3*retryPeriod)
		}
		if err := sleep(ctx, 100*time.Millisecond); err != nil {
			return fmt.Errorf("there are %d replicas: %w", len(names), err)
		}
	}
}

// next waits for the term after the current leader's.
func (s *story) next(ctx context.Context) (before *term, err error) {
	before = s.leader
	s.leader, err = s.said().leader(ctx, before)
	if err != nil {
		return nil, err
	}
	for _, t := range s.said().terms() { // with its end
		if t.began.Equal(before.began) {
			before = t
		}
	}
	return before, nil
}

func (s *story) deleted(ctx context.Context) error {
	if err := s.settle(ctx); err != nil {
		return err
	}
	asked := time.Now()
	if err := s.stop(ctx, s.leader.replica); err != nil {
		return err
	}
	before, err := s.next(ctx)
	if err != nil {
		return err
	}
	figures.add(s.name, "deletion of the leader: from its last work to the next leader's first", s.leader.began.Sub(before.ended))
	figures.add(s.name, "deletion of the leader: from the request to the next leader's first work", s.leader.began.Sub(asked))
	if s.leader.epoch != before.epoch+1 && s.name == "single" { // with Redlock an attempt without a majority can use an epoch
		return fmt.Errorf("epoch %d came after %d", s.leader.epoch, before.epoch)
	}
	if gap := s.leader.began.Sub(before.ended); gap > time.Second {
		return fmt.Errorf("nobody led for %v after a graceful end", gap)
	}
	return nil
}

func (s *story) isKilled(ctx context.Context) error {
	if err := s.settle(ctx); err != nil {
		return err
	}
	killed, err := s.kill(ctx, s.leader.replica)
	if err != nil {
		return err
	}
	if _, err := s.next(ctx); err != nil {
		return err
	}
	took := s.leader.began.Sub(killed)
	figures.add(s.name, "SIGKILL of the leader: to the next leader's first work, the TTL is 15s", took)
	if took > leaseDuration+time.Second {
		return fmt.Errorf("the takeover took %v", took)
	}
	return nil
}

func (s *story) isIsolated(ctx context.Context) error {
	if err := s.settle(ctx); err != nil {
		return err
	}
	heal, err := s.isolate(ctx, s.leader.replica)
	if err != nil {
		return err
	}
	cut := time.Now()
	before, err := s.next(ctx) // which has ended before, or the timeline fails
	if err := heal(); err != nil {
		return err
	}
	if err != nil {
		return err
	}
	figures.add(s.name, "leader disconnected from Redis: until it stopped", before.ended.Sub(cut))
	figures.add(s.name, "leader disconnected from Redis: until the next leader's first work", s.leader.began.Sub(cut))
	if d := before.ended.Sub(cut); d > leaseDuration {
		return fmt.Errorf("a leader without Redis went on for %v", d)
	}
	return nil
}

func (s *story) isRolledOut(ctx context.Context) error {
	if err := s.settle(ctx); err != nil {
		return err
	}
	old, err := s.replicas(ctx)
	if err != nil {
		return err
	}
	before := s.leader
	if err := s.rollout(ctx); err != nil {
		return err
	}
	young, err := s.replicas(ctx)
	if err != nil {
		return err
	}
	for _, name := range young {
		for _, gone := range old {
			if name == gone {
				return fmt.Errorf("%s is still there after the update", name)
			}
		}
	}
	for !slices.Contains(young, s.leader.replica) { // the last old Pod may still be ending
		if _, err := s.next(ctx); err != nil {
			return err
		}
	}
	var leaderless time.Duration
	terms := s.said().terms()
	for i, t := range terms[1:] {
		if t.began.After(before.began) {
			leaderless += t.began.Sub(terms[i].ended)
		}
	}
	figures.add(s.name, "rolling update of three replicas: time without a leader, in all", leaderless)
	if leaderless > leaseDuration {
		return fmt.Errorf("nobody led for %v", leaderless)
	}
	return nil
}

func (s *story) isDrained(ctx context.Context) error {
	if err := s.settle(ctx); err != nil {
		return err
	}
	if err := s.drain(ctx, s.leader.replica); err != nil {
		return err
	}
	before, err := s.next(ctx)
	if err != nil {
		return err
	}
	figures.add(s.name, "node drained: from the leader's last work to the next leader's first", s.leader.began.Sub(before.ended))
	return nil
}

// until waits until done returns true, or ctx ends.
func until(ctx context.Context, what string, done func() bool) error {
	for !done() {
		if err := sleep(ctx, 100*time.Millisecond); err != nil {
			return fmt.Errorf("waiting until %s: %w", what, err)
		}
	}
	return nil
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
