package kubelease

import (
	"strings"

	coordinationv1 "k8s.io/api/coordination/v1"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/wire"
)

// Mark names the copy on which a leader may live.
type Mark struct {
	wire.Place

	// Election is the name in Redis, which a rollout may change.
	Election string

	// Holder is the leader's identity, because people edit the one on the Lease. It is "" before format 14.
	Holder string
}

// copyNote is the part of a Mark that formats before 14 lack.
type copyNote struct {
	Holder  string   `json:"holder"`
	Epoch   uint64   `json:"epoch"`
	Servers []string `json:"servers"`
	Quorum  int      `json:"quorum"`
}

func (n *termNote) setMark(m Mark) {
	n.Redis = m.ReplID + " " + m.Election
	n.Copy = &copyNote{Holder: m.Holder, Epoch: m.Epoch, Servers: m.Servers, Quorum: m.Quorum}
}

// MarkOf returns the mark of a Lease for which Describe returns a Server.
func MarkOf(object *coordinationv1.Lease) Mark {
	note := readNote(object)
	m := Mark{Place: wire.Place{Epoch: note.Epoch, Quorum: 1}}
	m.ReplID, m.Election, _ = strings.Cut(note.Redis, " ")
	switch c := note.Copy; {
	case c != nil:
		m.Holder, m.Epoch, m.Servers, m.Quorum = c.Holder, c.Epoch, c.Servers, c.Quorum
	case m.ReplID == wire.Majority:
		m.Quorum = 2
	}
	return m
}

// Names reports whether h is the term that has made the mark. If the mark says too little, another term may pass for it. A follower
// then only waits longer, whereas the opposite mistake would let it take over from a living leader.
func (m Mark) Names(h candidate.Holder) bool {
	return h.Epoch == m.Epoch && (m.Holder == "" || m.Holder == h.HolderIdentity)
}
