package job

import (
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestRedlockRunOfEveryReleaseIsToldFromAJobInGo(t *testing.T) {
	client := redistest.Start(t).Client()
	m, err := redlock.NewSingle(client, redlock.Config{OperationTimeout: 5 * time.Second})
	must.Succeed(t, err)
	defer m.Close()
	unscheduled, scheduled := runs.LastRun{}, runs.LastRun{Created: time.Now()}
	for _, c := range []struct {
		name         string
		isRanked     bool
		epoch, fence int // The holder's epoch is 7.
		last         runs.LastRun
		want         bool
	}{
		{"redlock run", true, 7, 0, unscheduled, true},
		{"redlock run after epoch --raise", true, 9, 9, unscheduled, true},
		{"redlock run before format 6", false, 7, 0, unscheduled, true},
		{"redlock run before format 6, after epoch --raise", false, 9, 9, unscheduled, true},
		{"redlock run before format 6, after cronjob", false, 7, 3, scheduled, true},
		{"gocron", false, 0, 7, unscheduled, false},
		{"cronjob", false, 0, 7, scheduled, false},
		{"cronjob after epoch --raise", false, 9, 9, scheduled, false},
	} {
		keys := candidate.KeysOf("", c.name)
		must.Succeed(t, client.MSet(t.Context(), keys.Epoch, c.epoch, keys.Fence, c.fence).Err())
		holder := candidate.Holder{Metadata: candidate.Metadata{HolderIdentity: "a", Ranked: c.isRanked}, Epoch: 7, TTL: time.Minute}
		if got := IsRedlockRun(t.Context(), m, keys, holder, c.last); got != c.want {
			t.Errorf("%s: IsRedlockRun is %v", c.name, got)
		}
	}
}
