package baddays

import (
	"math"
	"slices"
	"strconv"
	"testing"
	"time"
)

// change is one thing that happens to a replica.
type change struct {
	at      time.Time
	replica int
	kind    changeKind
	epoch   uint64 // of a term that began; a Lease alone has none
	object  string // It names the ConfigMap, the Task or the shard, if the change is about one.
}

func (c change) shardBit() uint64 {
	shard, _ := strconv.Atoi(c.object) // The operator has formatted this number.
	return 1 << shard
}

type changeKind string

const (
	started     changeKind = "started"
	began       changeKind = "began leading"
	stopped     changeKind = "stopped leading"
	exited      changeKind = "exited"  // by itself, without a signal from us
	gone        changeKind = "is gone" // for whatever reason
	lostAPI     changeKind = "lost the API server"
	regainedAPI changeKind = "has the API server again"
	reconciled  changeKind = "reconciled"
	failed      changeKind = "failed to write"
	sent        changeKind = "sent a request"
	watched     changeKind = "opened a watch"
	cached      changeKind = "cached"
	beganRead   changeKind = "began a read"
	endedRead   changeKind = "ended a read"
	assigned    changeKind = "began leading shard"
	revoked     changeKind = "stopped leading shard"
	ticked      changeKind = "ran a tick of"
	waits       changeKind = "waits for" // The user waits until any replica has reconciled the object.
)

// never is the wait of an object that is not reconciled.
const never time.Duration = math.MaxInt64

// cost is what a bad day has cost.
type cost struct {
	noWork     time.Duration
	twoLeaders time.Duration
	exits      int

	hasStaleEpoch bool // a term began whose epoch did not exceed all earlier ones
	wasNotReady   bool

	// Only costRows give noWork. The other rows have these fields.
	newObject, failingObject time.Duration
	interruptions            int // It counts failed writes and broken watches.
	requests, writes         int
	took                     time.Duration // It replaces newObject in a row whose title names another figure.
	suspension               time.Duration // A suspended Task has ticked for this long.
	blindTicks               int           // A replica has taken these ticks although it could know that it is cut off.
	remark                   string        // The table shows it after the figures.
}

func (c cost) plus(other cost) cost {
	return cost{
		noWork:        c.noWork + other.noWork,
		twoLeaders:    c.twoLeaders + other.twoLeaders,
		exits:         c.exits + other.exits,
		hasStaleEpoch: c.hasStaleEpoch || other.hasStaleEpoch,
		wasNotReady:   c.wasNotReady || other.wasNotReady,
	}
}

// state is what the two replicas do at one moment.
type state [2]replicaState

type replicaState struct {
	leads, isCutOff, hasWritten bool
	shards                      uint64 // It has a bit for each shard that the replica leads.
}

func (r replicaState) works() bool { return r.leads && !r.isCutOff && r.hasWritten }

func (s *state) apply(c change) {
	switch c.kind {
	case began, stopped, gone:
		s[c.replica].leads = c.kind == began
		if c.kind == gone { // A process has one term, and its first write may be reported before the term is.
			s[c.replica].hasWritten, s[c.replica].shards = false, 0
		}
	case assigned:
		s[c.replica].shards |= c.shardBit()
	case revoked:
		s[c.replica].shards &^= c.shardBit()
	case reconciled:
		s[c.replica].hasWritten = true
	case lostAPI, regainedAPI:
		s[c.replica].isCutOff = c.kind == lostAPI
	}
}

func (s *state) works() bool { return s[0].works() || s[1].works() }

// tally returns the cost of the time between from and to.
func tally(changes []change, from, to time.Time) cost {
	changes = append(slices.Clone(changes), change{at: to})
	slices.SortStableFunc(changes, func(a, b change) int { return a.at.Compare(b.at) })
	var total cost
	var s state
	var highestEpoch uint64
	waiting := make(map[string]bool)
	for _, c := range changes {
		if c.at.After(to) {
			break
		}
		if passed := c.at.Sub(from); passed >= 0 {
			if !s.works() || len(waiting) > 0 {
				total.noWork += passed
			}
			if s[0].leads && s[1].leads || s[0].shards&s[1].shards != 0 {
				total.twoLeaders += passed
			}
			if c.kind == exited {
				total.exits++
			}
			if c.epoch != 0 && c.epoch <= highestEpoch {
				total.hasStaleEpoch = true
			}
			from = c.at
		}
		highestEpoch = max(highestEpoch, c.epoch)
		s.apply(c)
		switch c.kind {
		case waits:
			waiting[c.object] = true
		case reconciled:
			delete(waiting, c.object)
		}
	}
	return total
}

func TestTallyCountsOnlyTheTimeThatIsMeasured(t *testing.T) {
	second := func(n int64) time.Time { return time.Unix(n, 0) }
	for name, test := range map[string]struct {
		changes []change // Replica 0 leads with epoch 7, and both replicas have written. Seconds 10 to 60 are measured.
		want    cost
	}{
		"nothing happens": {},
		"a handover": {
			[]change{{second(20), 0, stopped, 0, ""}, {second(20), 0, exited, 0, ""}, {second(25), 1, began, 0, ""}},
			cost{noWork: 5 * time.Second, exits: 1},
		},
		"an overlap, told out of order": {
			[]change{{second(30), 0, stopped, 0, ""}, {second(20), 1, began, 0, ""}},
			cost{twoLeaders: 10 * time.Second},
		},
		"a leader without the API server still leads, and does no work": {
			[]change{{second(20), 0, lostAPI, 0, ""}, {second(30), 1, began, 0, ""}, {second(32), 0, stopped, 0, ""}},
			cost{noWork: 10 * time.Second, twoLeaders: 2 * time.Second},
		},
		"only the same shard in both replicas is an overlap": {
			[]change{{second(15), 0, assigned, 0, "1"}, {second(15), 1, assigned, 0, "2"}, {second(20), 1, assigned, 0, "1"}, {second(23), 0, revoked, 0, "1"}},
			cost{twoLeaders: 3 * time.Second},
		},
		"nobody works while an object waits": {
			[]change{{second(20), 0, waits, 0, "new"}, {second(25), 0, reconciled, 0, "old"}, {second(30), 0, reconciled, 0, "new"}},
			cost{noWork: 10 * time.Second},
		},
		"a new process works from its first write": {
			[]change{{second(20), 0, gone, 0, ""}, {second(30), 0, began, 0, ""}, {second(35), 0, reconciled, 0, "old"}},
			cost{noWork: 15 * time.Second},
		},
		"a later term has a higher epoch": {
			[]change{{second(20), 0, stopped, 0, ""}, {second(20), 1, began, 8, ""}},
			cost{},
		},
		"an epoch repeats, after a term without one": {
			[]change{{second(20), 0, stopped, 0, ""}, {second(20), 1, began, 0, ""}, {second(30), 1, stopped, 0, ""}, {second(30), 0, began, 7, ""}},
			cost{hasStaleEpoch: true},
		},
		"a pause that is longer than the measurement": {
			[]change{{second(5), 0, stopped, 0, ""}, {second(5), 0, exited, 0, ""}, {second(70), 1, began, 0, ""}},
			cost{noWork: 50 * time.Second},
		},
	} {
		changes := append([]change{{second(1), 0, began, 7, ""}, {second(1), 0, reconciled, 0, ""}, {second(1), 1, reconciled, 0, ""}}, test.changes...)
		if got := tally(changes, second(10), second(60)); got != test.want {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
}
