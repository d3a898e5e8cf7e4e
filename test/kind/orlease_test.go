//go:build kind && kubelet

package kind

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
)

const (
	apiOutage   = time.Minute
	redisOutage = leaseDuration + 2*retryPeriod // a leader that needed Redis would have been replaced by then
)

// TestOrLease runs the overlay or-lease, with a Service for its leader, through the scenarios of the others and the loss of each
// of its two stores.
func TestOrLease(t *testing.T) {
	p := newPods(t, controller, "leader-service")
	o := &orLease{story: &story{site: p, name: "or-lease"}, pods: p}
	defer o.service.unfollow()
	o.tell(t, []chapter{
		{"three replicas start", o.served(o.beginsWithService)},
		{"the leader is asked to end", o.served(o.deleted)},
		{"the leader is killed", o.served(o.isKilled)},
		{"the leader is disconnected from Redis", o.served(o.outlivesIsolation)},
		{"a rolling update", o.served(o.isRolledOut)},
		{"the leader's node is drained", o.served(o.isDrained)},
		{"Redis is deleted", o.served(o.outlivesRedis)},
		{"the leader is asked to end without Redis", o.served(o.handsOverWithoutRedis)},
		{"Redis comes back empty", o.served(o.regainsRedis)},
		{"the API server is stopped for a minute", o.served(o.outlivesAPIServer)},
	})
}

// orLease is a story whose leader has the Lease as well.
type orLease struct {
	*story
	pods    *pods
	service endpoints
}

func (o *orLease) beginsWithService(ctx context.Context) error {
	if err := o.begins(ctx); err != nil {
		return err
	}
	if err := o.awaitMark(ctx); err != nil { // the replicas may be ready, and one may lead, before Redis is
		return err
	}
	return o.service.follow(o.pods.kube, o.pods.namespace)
}

// served adds to a chapter that afterwards all Pods are ready, and the Service reaches only the leader.
func (o *orLease) served(do func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		if err := do(ctx); err != nil {
			return err
		}
		err := until(ctx, "three Pods are ready, and the Service selects "+o.leader.replica, func() bool {
			ready, _ := o.replicas(ctx)
			return len(ready) == 3 && slices.Equal(o.service.ready(), []string{o.leader.replica})
		})
		if err != nil {
			return fmt.Errorf("%w; it selects %q\n%s", err, o.service.ready(), o.pods.whatIs())
		}
		// kube-proxy follows the endpoints a moment later.
		if stop := until(ctx, "the Service reaches the leader", func() bool {
			err = o.askService(ctx)
			return err == nil
		}); stop != nil {
			return errors.Join(stop, err)
		}
		return o.service.checkOnlyOne()
	}
}

var saysItLeads = regexp.MustCompile(`(?m)^redlock_leader_election_master_status\{.*\} 1$`)

// askService returns an error unless the leader answers each of several connections to the address of the Service.
func (o *orLease) askService(ctx context.Context) error {
	service, err := o.pods.kube.CoreV1().Services(o.pods.namespace).Get(ctx, "leader", metav1.GetOptions{})
	if err != nil {
		return err
	}
	on, _, err := o.pods.locate(ctx, o.leader.replica) // no NetworkPolicy stops traffic from a Pod's own node
	if err != nil {
		return err
	}
	const connections = 10
	const script = `for _ in $(seq "$1"); do exec 3<>"/dev/tcp/$0/80"; printf 'GET /metrics HTTP/1.0\r\n\r\n' >&3; cat <&3; done`
	out, err := on.run(ctx, "timeout", "5", "bash", "-ec", script, service.Spec.ClusterIP, fmt.Sprint(connections))
	if err != nil {
		return err
	}
	if n := len(saysItLeads.FindAllString(out, -1)); n != connections {
		return fmt.Errorf("a leader has answered %d of %d connections", n, connections)
	}
	return nil
}

// goesOn returns an error unless the term and all containers outlive the trouble.
func (o *orLease) goesOn(ctx context.Context, trouble func() error) error {
	before := o.pods.running(ctx)
	if err := trouble(); err != nil {
		return err
	}
	now, err := o.said().leader(ctx, nil)
	if err != nil {
		return err
	}
	if now.epoch != o.leader.epoch {
		return fmt.Errorf("%s leads under epoch %d: the term %d has ended", now.replica, now.epoch, o.leader.epoch)
	}
	o.leader = now
	if after := o.pods.running(ctx); !slices.Equal(before, after) {
		return fmt.Errorf("the containers and their restarts were %v, and are %v", before, after)
	}
	return nil
}

// awaitMark waits until the Lease shows that the leader has its copy in Redis.
func (o *orLease) awaitMark(ctx context.Context) error {
	return until(ctx, "the Lease is marked", func() bool {
		lease, err := o.pods.kube.CoordinationV1().Leases(o.pods.namespace).Get(ctx, o.pods.deployment, metav1.GetOptions{})
		return err == nil && time.Duration(ptr.Deref(lease.Spec.LeaseDurationSeconds, 0))*time.Second > leaseDuration
	})
}

func (o *orLease) outlivesIsolation(ctx context.Context) error {
	if err := o.awaitMark(ctx); err != nil {
		return err
	}
	return o.goesOn(ctx, func() error {
		heal, err := o.isolate(ctx, o.leader.replica)
		if err != nil {
			return err
		}
		return errors.Join(sleep(ctx, redisOutage), heal())
	})
}

func (o *orLease) scaleRedis(ctx context.Context, replicas int32) error {
	return scale(ctx, o.pods.kube.AppsV1().StatefulSets(o.pods.namespace), "redis", replicas)
}

// outlivesRedis deletes the Pod of Redis with its data, and keeps it away.
func (o *orLease) outlivesRedis(ctx context.Context) error {
	if err := o.settle(ctx); err != nil {
		return err
	}
	return o.goesOn(ctx, func() error {
		if err := o.scaleRedis(ctx, 0); err != nil {
			return err
		}
		err := until(ctx, "Redis is gone", func() bool {
			_, _, err := o.pods.locate(ctx, redisPod)
			return apierrors.IsNotFound(err)
		})
		if err != nil {
			return err
		}
		return sleep(ctx, redisOutage)
	})
}

func (o *orLease) handsOverWithoutRedis(ctx context.Context) error {
	if err := o.stop(ctx, o.leader.replica); err != nil {
		return err
	}
	before, err := o.next(ctx)
	if err != nil {
		return err
	}
	gap := o.leader.began.Sub(before.ended)
	figures.add(o.name, "deletion of the leader without Redis: from its last work to the next leader's first", gap)
	if gap > leaseDuration {
		return fmt.Errorf("nobody led for %v after a graceful end", gap)
	}
	return o.pods.complete(ctx)
}

func (o *orLease) regainsRedis(ctx context.Context) error {
	if err := o.settle(ctx); err != nil {
		return err
	}
	return o.goesOn(ctx, func() error {
		asked := time.Now()
		if err := o.scaleRedis(ctx, 1); err != nil {
			return err
		}
		if err := o.awaitMark(ctx); err != nil {
			return err
		}
		figures.add(o.name, "Redis comes back empty: from the request for its Pod until the Lease is marked", time.Since(asked))
		return o.said().await(ctx, o.leader.replica, "worked", time.Now())
	})
}

func (o *orLease) outlivesAPIServer(ctx context.Context) error {
	o.service.unfollow()
	began := time.Now()
	err := o.goesOn(ctx, func() error {
		if err := o.pods.withoutAPIServer(ctx, apiOutage); err != nil {
			return err
		}
		figures.add(o.name, "API server stopped: until it was ready again, with the same leader and no exit", time.Since(began))
		// Followers find a Lease that nobody has renewed for long, and the kubelets have yet to report any exit.
		if err := sleep(ctx, leaseDuration+retryPeriod); err != nil {
			return err
		}
		return o.said().await(ctx, o.leader.replica, "worked", time.Now())
	})
	if err != nil {
		return err
	}
	if err := o.checkWork(began); err != nil {
		return err
	}
	return o.service.follow(o.pods.kube, o.pods.namespace)
}

// checkWork returns an error if the leader has paused since then, or any replica has started again.
func (o *orLease) checkWork(since time.Time) error {
	var longest time.Duration
	last := since
	for _, e := range o.said().sorted() {
		if e.At.Before(since) {
			continue
		}
		if e.Event != "worked" {
			return fmt.Errorf("%s said %s at %v", e.Replica, e.Event, e.At)
		}
		longest = max(longest, e.At.Sub(last))
		last = e.At
	}
	figures.add(o.name, "API server stopped: longest pause of the leader, which works every 300 ms", longest)
	if longest > renewDeadline/2 {
		return fmt.Errorf("the leader paused for %v", longest)
	}
	return nil
}
