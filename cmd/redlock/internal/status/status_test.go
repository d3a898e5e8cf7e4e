package status

import (
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/conn"
	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

func TestRenewalsMissed(t *testing.T) {
	const lease = 15 * time.Second
	for left, want := range map[time.Duration]int{15e9: 0, 13e9: 0, 12.6e9: 0, 12.4e9: 1, 10e9: 2, 0: 7, 20e9: 0} {
		if got := renewalsMissed(lease, left, 2*time.Second); got != want {
			t.Errorf("with %v left: %d, want %d", left, got, want)
		}
	}
	if renewalsMissed(0, time.Second, 0) != 0 {
		t.Error("a lease of unknown duration has missed some")
	}
}

func TestTableHasAColumnForRanksOnlyWhereTheyMatter(t *testing.T) {
	for _, c := range []struct {
		rank candidate.Rank
		wide bool
		end  string // of the leader's row
	}{
		{candidate.Rank{}, false, "\t0\n"},
		{candidate.Rank{}, true, "\thost:80\n"},
		{candidate.Rank{Pinned: true}, false, "\t0\n"},
		{candidate.Rank{Pinned: true}, true, "\thost:80\tpinned\n"},
		{candidate.Rank{Unable: true}, false, "\t0\tunable to work\n"},
		{candidate.Rank{Priority: -3, Unable: true}, false, "\t0\tpriority -3, unable to work\n"},
	} {
		var table strings.Builder
		writeElections(&table, columns{wide: c.wide}, Election{Name: "vacant"}, Election{Identity: "a", Advertised: "host:80", Rank: c.rank})
		if !strings.HasSuffix(table.String(), c.end) {
			t.Errorf("%+v:\n%s", c, &table)
		}
	}
}

func TestScanWithoutTimeIsIncomplete(t *testing.T) {
	c := &connect.Connection{Nodes: []conn.Node{{Client: redistest.Start(t).Client()}}}
	r := &Reader{Connection: &conn.Connection{Connection: c}}
	if list, complete, err := r.find(t.Context(), "ns", 0); len(list) != 0 || complete || err != nil {
		t.Errorf("found %v, complete %v, %v", list, complete, err)
	}
}
