package witness

import (
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/wire"
)

func TestEvidenceIsWhatTheContenderHasSeen(t *testing.T) {
	const ttl = 10 * time.Second
	for name, c := range map[string]struct {
		cfg  Config
		see  func(*Memory)
		want wire.Evidence // for node 0
	}{
		"nothing": {see: func(*Memory) {}, want: wire.Evidence{TTL: ttl, ConfirmedReplID: "*"}},
		"a record with a longer TTL": {
			see:  func(m *Memory) { m.RecordReport(0, wire.Report{Counter: 7, ReplID: "a", TTL: time.Minute}) },
			want: wire.Evidence{TTL: time.Minute, Seen: 7, SeenReplID: "a", Expect: wire.ExpectSeen, ConfirmedReplID: "*"},
		},
		"a lower counter after a higher one": {
			see: func(m *Memory) {
				m.RecordReport(0, wire.Report{Counter: 7, ReplID: "a"})
				m.RecordReport(0, wire.Report{Counter: 6, ReplID: "b"})
			},
			want: wire.Evidence{TTL: ttl, Seen: 7, SeenReplID: "a", ConfirmedReplID: "*"},
		},
		"another node, and a token": {
			see:  func(m *Memory) { m.RecordReport(1, wire.Report{Counter: 7, TTL: time.Second}); m.RecordToken(7) },
			want: wire.Evidence{TTL: ttl, Known: 7, ConfirmedReplID: "*"},
		},
		"a lease that it has heard of": {
			see:  func(m *Memory) { m.RecordLease(9) },
			want: wire.Evidence{TTL: ttl, Known: 9, Expect: wire.ExpectSeen, ConfirmedReplID: "*"},
		},
		"nothing, on a volatile Redis": {
			cfg: Config{Volatile: true}, see: func(*Memory) {},
			want: wire.Evidence{TTL: ttl, Expect: wire.ExpectAlways, ConfirmedReplID: "*"},
		},
		"a confirmation by the replicas": {
			cfg: Config{NeedsReplicas: true}, see: func(m *Memory) { m.RecordConfirmed(0, "a"); m.RecordConfirmed(1, "b") },
			want: wire.Evidence{TTL: ttl, ConfirmedReplID: "a"},
		},
	} {
		c.cfg.Nodes = 3
		m := New(c.cfg)
		c.see(m)
		if got := m.Evidence(0, ttl); got != c.want {
			t.Errorf("%s: the evidence is %+v, want %+v", name, got, c.want)
		}
	}
}

func TestLeaseThatWasOnlyHeardOfIsNoFloor(t *testing.T) {
	m := New(Config{Nodes: 1})
	m.RecordToken(3)
	m.RecordLease(9)
	if got := m.RecordToken(2); got != 3 {
		t.Errorf("the highest token is %d, want 3", got)
	}
}

func TestRefusedKeysAreLeftOutForAWhile(t *testing.T) {
	now := time.Now()
	for _, c := range []struct {
		refused, want Keys
		after         time.Duration
		again         bool
	}{
		{refused: WithHistory, want: WithRecord, again: true},
		{refused: WithRecord, want: WithoutRecord, after: rightsInterval, again: true},
		{refused: WithRecord, want: WithHistory, after: rightsInterval + 1, again: true},
		{refused: WithoutRecord, want: WithHistory},
	} {
		m := New(Config{Nodes: 3})
		again := m.RecordForbidden(0, c.refused, now)
		if got := m.Allowed(0, now.Add(c.after)); got != c.want || again != c.again || m.Allowed(1, now) != WithHistory {
			t.Errorf("%+v: %d keys are allowed, and trying again is %v", c, got, again)
		}
	}
}
