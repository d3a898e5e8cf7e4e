package control

import (
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/scan"
	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestStopNamesTheSchedulerOfARunAlsoAfterARaiseOfTheEpoch(t *testing.T) {
	client := redistest.Start(t).Client()
	m, err := redlock.NewSingle(client, redlock.Config{OperationTimeout: redistest.OperationTimeout})
	must.Succeed(t, err)
	defer m.Close()
	gate, err := runs.NewGate(runs.Settings{Manager: m, Expiry: time.Hour}, 0)
	must.Succeed(t, err)
	turn, err := gate.Enter(t.Context(), "job")
	must.Succeed(t, err)
	defer turn.Release(t.Context())

	name := scan.Name{Name: "job"}
	must.Succeed(t, client.MSet(t.Context(), name.Keys().Epoch, 100, name.Keys().Fence, 100).Err())
	if _, err := Request(Stop).Send(t.Context(), m, name); err == nil || !strings.Contains(err.Error(), "gocron") {
		t.Errorf("the error is %v", err)
	}
}
