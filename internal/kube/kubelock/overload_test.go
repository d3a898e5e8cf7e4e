package kubelock_test

import (
	"context"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
)

func TestLeaderThatLosesATrialHasABareCauseAndLogsThatItCouldNotRenew(t *testing.T) {
	inCluster(t, func(t *testing.T, c cluster) {
		a := c.start("a")
		c.start("b")
		a.setFate(refuseAll)
		time.Sleep(2 * leaseDuration)
		const want = "it could not renew its Kubernetes Lease: writing the Kubernetes Lease: refused"
		if cause := context.Cause(a.work); cause != candidate.ErrSteppedDown {
			t.Errorf("the work ends with %v", cause)
		}
		if len(a.linesWith(want)) == 0 {
			t.Errorf("the log lacks the reason: %v", a.linesWith(""))
		}
	})
}
