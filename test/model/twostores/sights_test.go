//go:build model

package twostores

import "github.com/ndyakov/go-redlock/internal/kube/orlease"

// sights is a set of situations. A search that does not reach those that it is about proves too little.
type sights uint16

const (
	livesOnRedis sights = 1 << iota
	livesOnLease
	livesBesideOtherCluster
	livesOnSecondPrimary
	takeoverByProof
	takeoverByBound
	takeoverOfDeleted
	takeoverFromOld
	proofByOtherTerm
	othersWaitForBound
	releasedUnderOldLeader
)

var sightNames = map[sights]string{
	livesOnRedis:            "a leader lives on Redis alone",
	livesOnLease:            "a leader lives on the Lease alone",
	livesBesideOtherCluster: "a leader lives while a second cluster has the key",
	livesOnSecondPrimary:    "a leader lives on the second primary alone",
	takeoverByProof:         "a follower takes a marked Lease before G, with a proof",
	takeoverByBound:         "a follower takes a marked Lease after G, without a proof",
	takeoverOfDeleted:       "a follower creates a Lease that was deleted",
	takeoverFromOld:         "a follower takes over from an old leader",
	proofByOtherTerm:        "another term in Redis becomes a proof",
	othersWaitForBound:      "a stock or old Pod takes a marked Lease",
	releasedUnderOldLeader:  "the Lease is released while an old leader lives on Redis",
}

func (t *turn) recordLeader(h holder) {
	p := t.pod(h)
	if t.kinds[h-1] == old && t.lease.holder == nobody {
		t.reached |= releasedUnderOldLeader
	}
	if t.kinds[h-1] != present {
		return
	}
	switch {
	case p.leaseLeft == 0 && p.copyOn == 2:
		t.reached |= livesOnSecondPrimary
	case p.leaseLeft == 0:
		t.reached |= livesOnRedis
	case p.redisLeft == 0 && t.servers[0].holder == foreigner:
		t.reached |= livesBesideOtherCluster
	case p.redisLeft == 0:
		t.reached |= livesOnLease
	}
}

func (t *turn) recordTakeover(f orlease.Follower) {
	switch {
	case !t.lease.exists && t.wasDeleted:
		t.reached |= takeoverOfDeleted
	case f.Lease.NeedsRedis:
		t.reached |= takeoverFromOld
	case !f.IsExpired():
		t.reached |= takeoverByProof
	case f.Lease.Server != "" && f.Lease.IsHeld && !f.HasCopyEnded:
		t.reached |= takeoverByBound
	}
}

func (t *turn) recordPlainTakeover() {
	if t.lease.mark != noServer {
		t.reached |= othersWaitForBound
	}
}
