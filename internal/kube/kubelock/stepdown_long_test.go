//go:build long || !race

package kubelock_test

import (
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

func TestAnotherCandidateLeadsIfTheSuccessorIsAbsent(t *testing.T) {
	inCluster(t, func(t *testing.T, c cluster) {
		a, b := c.start("a"), c.start("b")
		must.Succeed(t, c.redis.Manager(t).RequestHandover(t.Context(), "{ns/name}:lease", "absent"))
		a.setFate(refuseAll)
		a.toRedis.Silence()
		if time.Sleep(leaseDuration + retryPeriod); b.leads() {
			t.Error("b has not waited for the successor")
		}
		if time.Sleep(leaseDuration * 3 / 10); !b.leads() {
			t.Error("b does not lead")
		}
	})
}

func TestSuccessorIsForgottenLongAfterTheExpiry(t *testing.T) {
	for _, name := range []string{"named", "another"} {
		inCluster(t, func(t *testing.T, c cluster) {
			a := c.start("a")
			must.Succeed(t, c.redis.Manager(t).RequestHandover(t.Context(), "{ns/name}:lease", "named"))
			a.toRedis.Silence()
			a.stop()
			time.Sleep(3 * leaseDuration)
			if next := c.start(name); !next.leads() || candidate.From(next.work).Holder().Pinned {
				t.Errorf("%s does not lead at once, or is pinned", name)
			}
		})
	}
}
