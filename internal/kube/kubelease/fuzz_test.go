package kubelease

import (
	"reflect"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/wire"
)

func FuzzLeaderOverwritesAnyAnnotations(f *testing.F) {
	const renewed = `"renewTime":"2027-01-01T09:00:00.000000Z"`
	f.Add("", "", "")
	f.Add("7", `{"epoch":7,`+renewed+`}`, `{"pod":"p","container":"c","id":"1",`+renewed+`}`)
	f.Add("x", `{"epoch":7,`+renewed+`,"redis":"majority ns/name","leaseDurationSeconds":15,"copy":{"servers":["a"],"quorum":2}}`, "null")
	client := &Client{cfg: Config{Identity: "a"}}
	f.Fuzz(func(t *testing.T, epoch, term, instance string) {
		found := &coordinationv1.Lease{
			ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{EpochAnnotation: epoch, TermAnnotation: term, InstanceAnnotation: instance}},
			Spec: coordinationv1.LeaseSpec{
				HolderIdentity: ptr.To("b"), LeaseDurationSeconds: ptr.To[int32](120),
				RenewTime: microTime(time.Date(2027, time.January, 1, 9, 0, 0, 0, time.UTC)),
			},
		}
		if l := Describe(found, 15*time.Second, true); !l.IsHeld || l.Duration != 2*time.Minute || l.LeaseDuration <= 0 {
			t.Errorf("the annotations have changed who holds the Lease, or for how long: %+v", l)
		}

		mark := Mark{Place: wire.Place{Servers: []string{"c0"}, Quorum: 1, Epoch: 5, ReplID: "c1"}, Election: "ns/name", Holder: "a"}
		claim := Claim{Epoch: 5, LeaseDuration: 15 * time.Second, IsOrLease: true, Mark: &mark, Instance: candidate.Instance{ID: "2"}}
		held := client.held(found, claim)
		if Epoch(held) != max(Epoch(found), claim.Epoch) || !reflect.DeepEqual(MarkOf(held), mark) || Instance(held) != claim.Instance {
			t.Errorf("the leader's write gives %v", held.Annotations)
		}
		if released := client.released(held, claim); !WasReleased(released) || Describe(released, time.Second, true).NeedsRedis {
			t.Errorf("the release gives %v", released.Annotations)
		}
	})
}
