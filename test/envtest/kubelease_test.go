//go:build envtest

package envtest

import (
	"errors"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/utils/ptr"

	"github.com/ndyakov/go-redlock/internal/kube/kubeapi"
	"github.com/ndyakov/go-redlock/internal/kube/kubelease"
)

func TestLeaderRestoresItsLeaseUnlessAnotherHasHeldIt(t *testing.T) {
	t.Parallel()
	kube, err := kubernetes.NewForConfig(apiServer.Config)
	checkRefused(t, err, "")
	later := metav1.NewMicroTime(time.Now().Add(time.Hour))
	for name, c := range map[string]struct {
		spec *coordinationv1.LeaseSpec // nil deletes the Lease
		want error
	}{
		"deleted":                    {},
		"emptied":                    {spec: &coordinationv1.LeaseSpec{}},
		"released by a later holder": {&coordinationv1.LeaseSpec{AcquireTime: &later}, kubelease.ErrTaken},
		"taken with its identity":    {&coordinationv1.LeaseSpec{HolderIdentity: ptr.To("a"), AcquireTime: &later}, kubelease.ErrTaken},
	} {
		t.Run(name, func(t *testing.T) {
			_, namespace := newNamespace(t)
			ctx, leases := t.Context(), kube.CoordinationV1().Leases(namespace)
			leaseDuration := func() time.Duration { return full.Lease }
			client := kubelease.New(kubelease.Config{
				Client: kube.CoordinationV1(), Namespace: namespace, Name: "lost", Identity: "a",
				Election: kubeapi.NewElection(kubeapi.ElectionConfig{LeaseDuration: leaseDuration}),
			})
			claim := kubelease.Claim{Began: time.Now(), Epoch: 7, LeaseDuration: time.Minute}
			holding, _, err := client.Take(ctx, nil, claim)
			checkRefused(t, err, "")

			if c.spec == nil {
				err = leases.Delete(ctx, "lost", metav1.DeleteOptions{})
			} else {
				changed := client.Latest().DeepCopy()
				changed.Spec = *c.spec
				_, err = leases.Update(ctx, changed, metav1.UpdateOptions{})
			}
			checkRefused(t, err, "")

			if _, err := holding.Renew(ctx, claim); !errors.Is(err, c.want) {
				t.Errorf("Renew returned %v, want %v", err, c.want)
			}
			stored, err := client.Read(ctx, time.Minute)
			checkRefused(t, err, "")
			if client.Names(stored, claim.Began) != (c.want == nil) || kubelease.Epoch(stored) != 7 {
				t.Errorf("the Lease is %v", stored)
			}
		})
	}
}
