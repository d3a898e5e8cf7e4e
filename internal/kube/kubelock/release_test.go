package kubelock_test

import (
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/leaseserver"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

const margin = leaseDuration - renewDeadline

// startLeaderThatExits returns a leader whose OnStoppedLeading ends its process. The channel gets the time of that exit.
func (c cluster) startLeaderThatExits() (*pod, <-chan time.Time) {
	exited := make(chan time.Time, 1)
	p, elector := c.newPod("leader")
	elector.Callbacks.OnStoppedLeading = func() {
		p.isolate()
		exited <- time.Now()
	}
	p.run(c.t, elector)
	time.Sleep(time.Second)
	return p, exited
}

func wantToLeadAfterTheMargin(t *testing.T, follower *pod, exit time.Time) {
	t.Helper()
	wait.Within(t, 2*leaseDuration, "the follower leads", follower.leads)
	if took := time.Since(exit); took < margin || took > 8*time.Second+wait.Interval {
		t.Errorf("the follower leads %v after the exit", took)
	}
}

func TestNoRequestDelaysOnStoppedLeadingAfterACutOff(t *testing.T) {
	inCluster(t, func(t *testing.T, c cluster) {
		leader, exited := c.startLeaderThatExits()
		follower := c.start("follower")
		time.Sleep(leaseDuration)
		leader.toRedis.Each(func(l *bubble.Link) { l.Delay(bubble.Both, 50*time.Millisecond) })
		leader.setFate(func(leaseserver.Request) leaseserver.Fate {
			return leaseserver.Fate{RequestDelay: time.Minute, Refusal: errRefused}
		})
		<-leader.work.Done()
		told, exit := time.Now(), <-exited
		if exit.After(told) {
			t.Errorf("OnStoppedLeading follows the end of the context after %v", exit.Sub(told))
		}
		wantToLeadAfterTheMargin(t, follower, exit)
	})
}
