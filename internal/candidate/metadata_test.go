package candidate

import (
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/redlock"
)

// released is the metadata as every release has stored it.
const released = `{"holderIdentity":"pod-1","leaseDurationSeconds":15,"acquireTime":"2026-01-02T03:04:05Z","leaderTransitions":3,` +
	`"strategy":"OldestEmulationVersion","preferredHolder":"pod-2","advertised":"10.0.0.1:80"}`

func TestMetadataIsStoredAsItWasReleased(t *testing.T) {
	m := Metadata{
		HolderIdentity: "pod-1", LeaseDurationSeconds: 15, AcquireTime: time.Date(2026, 1, 2, 4, 4, 5, 0, time.FixedZone("CET", 3600)),
		LeaderTransitions: 3, Strategy: "OldestEmulationVersion", PreferredHolder: "pod-2", Advertised: "10.0.0.1:80",
	}
	if got := m.encode(); got != released {
		t.Errorf("it is stored as %s", got)
	}
	m.AcquireTime = m.AcquireTime.Local()
	if h, _ := decode(redlock.Holder{Metadata: released, TTL: time.Second}, true, nil); h != (Holder{Metadata: m, TTL: time.Second}) {
		t.Errorf("it is read as %+v", h)
	}
}

func TestEveryLeaseHasAHolder(t *testing.T) {
	for _, c := range []struct {
		metadata    string
		epoch       uint64
		identity    string
		transitions int
	}{
		{released, 42, "pod-1", 41},
		{released, 1 << 40, "pod-1", 3}, // of a Volatile Manager
		{`{"holderIdentity":"job","leaseDurationSeconds":30}`, 2, "job", 1},
		{`{"holderIdentity":"a","acquireTime":null}`, 0, "a", 0},
		{`{"holderIdentity":"","advertised":"x"}`, 0, UnknownHolder, 0},
		{"no JSON", 0, UnknownHolder, 0},
		{"", 0, UnknownHolder, 0},
	} {
		h, err := decode(redlock.Holder{Metadata: c.metadata, FencingToken: c.epoch}, true, nil)
		if err != nil || !h.Held() || h.HolderIdentity != c.identity || h.LeaderTransitions != c.transitions || h.Epoch != c.epoch {
			t.Errorf("%q with epoch %d is read as %+v, %v", c.metadata, c.epoch, h, err)
		}
		if c.identity == UnknownHolder && h.Advertised != "" {
			t.Errorf("%q advertises %q", c.metadata, h.Advertised)
		}
	}
}
