package election

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
)

func TestFailedReadsSayNobodyOnlyWhenTheLastLeaseHasEnded(t *testing.T) {
	holder := func(m candidate.Metadata, ttl time.Duration) candidate.Holder {
		m.HolderIdentity = "a"
		return candidate.Holder{Metadata: m, TTL: ttl}
	}
	for name, row := range map[string]struct {
		last       candidate.Holder
		saysNobody bool
	}{
		"the lease is over":        {holder(candidate.Metadata{LeaseDurationSeconds: 60}, time.Second), true},
		"the lease is longer":      {holder(candidate.Metadata{LeaseDurationSeconds: 61}, time.Second), false},
		"a plain lock is longer":   {holder(candidate.Metadata{}, time.Hour), false},
		"the leader has OrLease":   {holder(candidate.Metadata{LeaseDurationSeconds: 15, IsCopy: true}, time.Second), false},
		"no read has shown anyone": {candidate.Holder{}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			var s sighting
			away := errors.New("Redis is away")
			s.record(row.last, nil)
			s.record(candidate.Holder{}, away)
			time.Sleep(time.Minute)
			if got := s.record(candidate.Holder{}, away); got != row.saysNobody {
				t.Errorf("%s: a minute of failures says nobody: %t", name, got)
			}
		})
	}
}
