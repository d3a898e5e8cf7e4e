package resourcelock_test

import (
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/internal/testkit/redisnodes"
)

// With Recovery, which client-go has from v0.38 on, an elector that has recorded "stopped leading" calls Update with the record of
// its term, then Get, and Update again if that names it. If an Update succeeds, its work goes on without any callback.
func TestRecoveryNeverResumesUnderAnotherEpoch(t *testing.T) {
	for name, end := range map[string]func(servers){
		"held": func(servers) {}, "deleted": servers.DeleteLease, "expired": func(servers) { time.Sleep(2 * leaseDuration) },
	} {
		t.Run(name, func(t *testing.T) {
			redisnodes.InBoth(t, func(t *testing.T, s servers) {
				lock := lockAt(t, s, "a")
				record := elect(t, lock)
				end(s)
				lock.RecordEvent("stopped leading")
				for range 2 * leaseDuration / retryPeriod {
					time.Sleep(retryPeriod)
					record.RenewTime = metav1.Now()
					if lock.Update(t.Context(), record) == nil || lock.Create(t.Context(), record) == nil { // a MultiLock may call Create
						t.Fatalf("the elector resumes under epoch %d", lock.Epoch())
					}
					if read, _, err := lock.Get(t.Context()); err != nil && !apierrors.IsNotFound(err) || err == nil && read.HolderIdentity == "a" {
						t.Fatalf("Get does not make the elector give up: %+v, %v", read, err)
					}
				}
				elect(t, lock) // as the next Run does
			})
		})
	}
}

// elect makes the calls of an elector that wins, and returns its record.
func elect(t *testing.T, lock rl.Interface) rl.LeaderElectionRecord {
	t.Helper()
	now := metav1.Now()
	record := rl.LeaderElectionRecord{
		HolderIdentity: lock.Identity(), LeaseDurationSeconds: int(leaseDuration / time.Second), AcquireTime: now, RenewTime: now,
	}
	if err := lock.Update(t.Context(), record); err != nil {
		t.Fatal(err)
	}
	lock.RecordEvent("became leader")
	return record
}
