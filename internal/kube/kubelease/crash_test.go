package kubelease

import (
	"testing"
	"time"

	"k8s.io/utils/ptr"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kube/kubeapi"
	"github.com/ndyakov/go-redlock/internal/testkit/leaseserver"
)

var instance = candidate.Instance{Pod: "uid", Container: "manager", ID: "1", Crashes: 2}

func leaseDuration() time.Duration {
	return time.Minute
}

func TestInstanceCountsOnlyUntilAnotherProcessWrites(t *testing.T) {
	c, claim := &Client{cfg: Config{Identity: "a"}}, Claim{Began: time.Now(), LeaseDuration: time.Second, Instance: instance}
	object := c.held(nil, claim)
	if got := Instance(object); got != instance {
		t.Errorf("the instance is %+v", got)
	}
	if released := c.released(object, claim); !WasReleased(released) {
		t.Errorf("after a release the Lease is %+v", released)
	}
	object.Spec.RenewTime = microTime(time.Now().Add(time.Second)) // client-go, with the same identity, keeps all else
	if got := Instance(object); got != (candidate.Instance{}) {
		t.Errorf("after a write of client-go the instance is %+v", got)
	}
}

func TestLeaseOfACrashedLeaderIsReleasedAsItsHolderWouldHave(t *testing.T) {
	for _, isOrLease := range []bool{true, false} {
		var server leaseserver.Server
		c := New(Config{Client: &leaseserver.Client{Server: &server}, Namespace: "default", Name: "web", Identity: "a", Election: kubeapi.NewElection(kubeapi.ElectionConfig{LeaseDuration: leaseDuration})})
		claim := Claim{Began: time.Now(), Epoch: 7, LeaseDuration: time.Minute, Instance: instance, IsOrLease: isOrLease, Mark: &Mark{Election: "default/web"}}
		holding, _, err := c.Take(t.Context(), nil, claim)
		if err != nil {
			t.Fatal(err)
		}
		outdated := c.Latest()
		if _, err := holding.Renew(t.Context(), claim); err != nil {
			t.Fatal(err)
		}
		if _, err := c.ReleaseFor(t.Context(), outdated, time.Minute); err == nil {
			t.Fatal("it releases another version than the one that was read")
		}
		object, err := c.ReleaseFor(t.Context(), c.Latest(), time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		lease := Describe(object, time.Minute, true)
		if lease.IsHeld || lease.Server != "" || lease.Epoch != 7 || lease.NeedsRedis == isOrLease || ptr.Deref(object.Spec.LeaseTransitions, 0) != 0 {
			t.Errorf("with OrLease=%v the Lease is %+v", isOrLease, lease)
		}
		if WasReleased(object) {
			t.Error("the crash counts as a release")
		}
	}
}
