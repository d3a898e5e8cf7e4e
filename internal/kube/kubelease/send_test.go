package kubelease

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ndyakov/go-redlock/internal/kube/kubeapi"
	"github.com/ndyakov/go-redlock/internal/testkit/leaseserver"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

// renewWith takes a Lease, and renews it once. The requests of the renewal have these fates in turn.
func renewWith(t *testing.T, duration time.Duration, fates ...leaseserver.Fate) (writes int, took time.Duration) {
	server, link := new(leaseserver.Server), new(leaseserver.Client)
	link.Server = server
	election := kubeapi.NewElection(kubeapi.ElectionConfig{LeaseDuration: func() time.Duration { return duration }})
	c := New(Config{Client: link, Namespace: "default", Name: "web", Identity: "a", Election: election})
	claim := Claim{Began: time.Now(), LeaseDuration: duration, IsOrLease: true}
	holding, _, err := c.Take(t.Context(), nil, claim)
	must.Succeed(t, err)
	time.Sleep(time.Second)

	var requests atomic.Int32
	link.Fate = func(leaseserver.Request) leaseserver.Fate { return fates[min(int(requests.Add(1)), len(fates))-1] }
	begin := time.Now()
	sent, err := holding.Renew(t.Context(), claim)
	must.Succeed(t, err)
	if age := -sent.Until(); age != time.Since(begin) {
		t.Errorf("the renewal counts from %v ago, but its first copy was sent %v ago", age, time.Since(begin))
	}
	return len(server.Writes()) - 1, time.Since(begin)
}

func TestSlowOrLostRenewalSucceedsWithOneWrite(t *testing.T) {
	const usual, short = 15 * time.Second, 3 * time.Second
	late := func(d time.Duration) leaseserver.Fate { return leaseserver.Fate{AnswerDelay: d} }
	prompt, lost := leaseserver.Fate{}, leaseserver.Fate{RequestDelay: leaseserver.Never}
	for name, c := range map[string]struct {
		duration time.Duration
		fates    []leaseserver.Fate
		want     time.Duration
	}{
		"the copy conflicts before the first is answered": {usual, []leaseserver.Fate{late(6 * time.Second), prompt, lost}, 6 * time.Second},
		"the first is never answered":                     {usual, []leaseserver.Fate{late(leaseserver.Never), prompt}, 5 * time.Second},
		"the first conflicts with its copy": {
			usual, []leaseserver.Fate{{RequestDelay: 6 * time.Second}, late(leaseserver.Never), prompt}, 6 * time.Second},
		"the answer takes longer than a short lease": {short, []leaseserver.Fate{late(6 * time.Second)}, 6 * time.Second},
		"requests are lost for a short lease":        {short, []leaseserver.Fate{lost, lost, lost, lost, prompt}, 4 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if writes, took := renewWith(t, c.duration, c.fates...); writes != 1 || took != c.want {
					t.Errorf("it takes %d writes and %v, want 1 and %v", writes, took, c.want)
				}
			})
		})
	}
}
