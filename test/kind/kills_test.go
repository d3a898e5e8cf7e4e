//go:build kind && kubelet

package kind

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"
)

// medianAfterKill bounds the median time from a kill to the next leader. Most of it is the kubelet's, which looks for dead
// containers once a second.
const medianAfterKill = 2 * time.Second

// TestKills measures how long nobody leads after a SIGKILL, with the overlay or-lease and with a stock Lease as the control. The two
// run side by side, since the control mostly waits.
func TestKills(t *testing.T) {
	t.Run("or-lease", func(t *testing.T) {
		k := newKills(t, "or-lease", controller, "kills", 10)
		t.Parallel()
		k.tell(t, []chapter{
			{"one replica starts", k.begins},
			{"the only replica is killed", k.isFast(1, "the only replica")},
			{"the same Pod crashes again and again", k.crashesAgain},
			{"the leader of two is killed", k.isFast(2, "the leader of two")},
		})
	})
	t.Run("stock", func(t *testing.T) {
		k := newKills(t, "stock", workload{"redlock-stock", controller.deployment, controller.container}, "stock", 3)
		t.Parallel()
		k.tell(t, []chapter{
			{"one replica starts", k.begins},
			{"the only replica is killed", k.isSlow(1, "the only replica")},
			{"the leader of two is killed", k.isSlow(2, "the leader of two")},
		})
	})
}

// kills is a deployment whose leaders are killed.
type kills struct {
	*story
	t     *testing.T
	pods  *pods
	count int // in one series
}

// crash is what one kill has cost.
type crash struct {
	epoch               uint64
	fromKill, fromStart time.Duration // to the next leader; the start is that of the killed container's new process
}

func newKills(t *testing.T, name string, w workload, overlay string, count int) *kills {
	p := newPods(t, w, overlay)
	return &kills{story: &story{site: p, name: name}, t: t, pods: p, count: count}
}

func (k *kills) isFast(replicas int, victim string) func(context.Context) error {
	return func(ctx context.Context) error {
		crashes, err := k.series(ctx, replicas, victim)
		if err != nil {
			return err
		}
		reasons, err := k.pods.reasons(ctx)
		if err != nil {
			return err
		}
		for _, c := range crashes {
			if reasons[c.epoch] != "crashed" {
				return fmt.Errorf("the history says %q of the killed term %d, want crashed", reasons[c.epoch], c.epoch)
			}
		}
		if fromKill, _ := medians(crashes); fromKill >= medianAfterKill {
			return fmt.Errorf("the median from the kill to the next leader is %v, want less than %v", fromKill, medianAfterKill)
		}
		return nil
	}
}

// isSlow shows that the measurement sees a wait for the Lease.
func (k *kills) isSlow(replicas int, victim string) func(context.Context) error {
	return func(ctx context.Context) error {
		crashes, err := k.series(ctx, replicas, victim)
		if err != nil {
			return err
		}
		if fromKill, _ := medians(crashes); fromKill < renewDeadline {
			return fmt.Errorf("a stock Lease has a leader %v after the kill, before it can have expired", fromKill)
		}
		return nil
	}
}

// series kills the leader k.count times, each time in a fresh Pod: the kubelet delays all restarts of a container but the first.
func (k *kills) series(ctx context.Context, replicas int, victim string) (crashes []crash, err error) {
	if err := scale(ctx, k.pods.kube.AppsV1().Deployments(k.pods.namespace), k.pods.deployment, int32(replicas)); err != nil {
		return nil, err
	}
	for i := range k.count {
		if err := k.refresh(ctx, replicas); err != nil {
			return nil, err
		}
		// The kills are spread over the second in which the kubelet looks at its containers once.
		if err := sleep(ctx, retryPeriod+time.Duration(i)*time.Second/time.Duration(k.count)); err != nil {
			return nil, err
		}
		c, err := k.killLeader(ctx)
		if err != nil {
			return nil, err
		}
		k.t.Logf("%s, kill %d: a leader %v after the kill, %v after the new process's start",
			victim, i+1, c.fromKill.Round(time.Millisecond), c.fromStart.Round(time.Millisecond))
		crashes = append(crashes, c)
	}
	fromKill, fromStart := medians(crashes)
	what := fmt.Sprintf("SIGKILL of %s, median of %d: ", victim, k.count)
	figures.add(k.name, what+"from the kill to the next leader", fromKill)
	figures.add(k.name, what+"from the new process's start to the leader", fromStart)
	return crashes, nil
}

// refresh replaces the Pods that have been restarted, and waits until all replicas take part.
func (k *kills) refresh(ctx context.Context, replicas int) error {
	isRestarted := func(l life) bool { return l.restarts > 0 }
	lives := k.pods.running(ctx)
	for _, l := range lives {
		if isRestarted(l) {
			if err := k.stop(ctx, l.pod); err != nil {
				return err
			}
		}
	}
	err := until(ctx, "all Pods are fresh", func() bool {
		lives = k.pods.running(ctx)
		return len(lives) == replicas && !slices.ContainsFunc(lives, isRestarted)
	})
	if err != nil {
		return err
	}
	for _, l := range lives {
		if err := k.said().await(ctx, l.pod, "running", time.Time{}); err != nil {
			return err
		}
	}
	return until(ctx, "a fresh Pod leads", func() bool {
		k.leader = present(k.said().terms())
		return k.leader != nil && slices.Contains(lives, life{pod: k.leader.replica})
	})
}

// killLeader returns when there is a new leader, and the killed container runs again.
func (k *kills) killLeader(ctx context.Context) (crash, error) {
	victim := k.leader
	killed, err := k.kill(ctx, victim.replica)
	if err != nil {
		return crash{}, err
	}
	if err := k.said().await(ctx, victim.replica, "running", killed); err != nil {
		return crash{}, err
	}
	if _, err := k.next(ctx); err != nil {
		return crash{}, err
	}
	started, err := k.pods.started(ctx, victim.replica)
	if err != nil {
		return crash{}, err
	}
	return crash{victim.epoch, k.leader.began.Sub(killed), k.leader.began.Sub(started)}, nil
}

// crashesAgain kills the only replica, which has crashed once, twice more. That shows the kubelet's back-off.
func (k *kills) crashesAgain(ctx context.Context) error {
	for _, nth := range []string{"second", "third"} {
		if err := sleep(ctx, retryPeriod); err != nil {
			return err
		}
		c, err := k.killLeader(ctx)
		if err != nil {
			return err
		}
		figures.add(k.name, nth+" SIGKILL of the same Pod: from the kill to the next leader", c.fromKill)
		figures.add(k.name, nth+" SIGKILL of the same Pod: from the new process's start to the leader", c.fromStart)
	}
	return nil
}

func medians(crashes []crash) (fromKill, fromStart time.Duration) {
	var kills, starts []time.Duration
	for _, c := range crashes {
		kills = append(kills, c.fromKill)
		starts = append(starts, c.fromStart)
	}
	return median(kills), median(starts)
}

func median(all []time.Duration) time.Duration {
	sorted := slices.Sorted(slices.Values(all))
	return (sorted[(len(all)-1)/2] + sorted[len(all)/2]) / 2
}
