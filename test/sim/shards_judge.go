package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/election"
)

// shardJudge records who works on which shard, and reports violations.
type shardJudge struct {
	plan shardPlan
	note func(format string, args ...any)

	mu     sync.Mutex
	shards []shardState
	moves  int         // shards that changed hands since the last verdict
	deaths []time.Time // when members were killed
	mended bool        // somebody had lost its connections
	rushed bool        // two events follow each other within a RetryPeriod
	found  []string
}

// shardState is the state of one shard.
type shardState struct {
	owner *shardMember    // who works on it, or was the last to do so
	term  context.Context // of that work; nil when it has ended
	epoch uint64

	ended    time.Time     // when the last work ended
	patience time.Duration // how long nobody may lead it from then on
}

func (j *shardJudge) fault(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	j.note("FAULT: %s", text)
	j.found = append(j.found, text)
}

// handover is the longest time without a leader for a shard that is handed over: a few messages, and the up to 16 ms by which the
// library spreads the reactions of several members.
func (j *shardJudge) handover() time.Duration { return 20*time.Millisecond + 16*j.plan.latency }

// begins is called when Work is.
func (j *shardJudge) begins(m *shardMember, shard int, ctx context.Context) {
	epoch, _ := election.EpochFrom(ctx)
	m.note("leads shard %d, epoch %d", shard, epoch)
	j.mu.Lock()
	defer j.mu.Unlock()
	if m.dead.Load() {
		return
	}
	s := &j.shards[shard]
	if s.term != nil && s.term.Err() == nil {
		j.fault("%s and %s lead shard %d", s.owner.name, m.name, shard)
	}
	if s.term != nil && !errors.Is(context.Cause(s.term), election.ErrLost) {
		j.fault("%s leads shard %d before %s has returned", m.name, shard, s.owner.name)
	}
	if epoch <= s.epoch {
		j.fault("%s leads shard %d under epoch %d, and %d is known", m.name, shard, epoch, s.epoch)
	}
	if unled, most := time.Since(s.ended), s.patience+j.detour(s.ended); s.owner != nil && unled > most {
		j.fault("nobody led shard %d for %v, %v is allowed", shard, unled, most)
	}
	if s.owner != nil && s.owner != m {
		j.moves++
	}
	s.owner, s.term, s.epoch = m, ctx, epoch
}

// detour is the additional time without a leader if another member has died. If that member had just acquired the lease, it must
// expire. If it died earlier, the shard may have been assigned to it: after two RetryPeriods all members may lead it, and each
// tries once per RetryPeriod.
func (j *shardJudge) detour(free time.Time) (longer time.Duration) {
	for _, death := range j.deaths {
		switch since := death.Sub(free); {
		case since > 0 && since <= j.handover():
			return j.plan.ttl + 4*j.plan.retryPeriod
		case since != 0 && since > -j.plan.ttl:
			longer = 4 * j.plan.retryPeriod
		}
	}
	return longer
}

// ends is called when Work returns.
func (j *shardJudge) ends(m *shardMember, shard int, ctx context.Context) {
	m.note("no longer leads shard %d: %v", shard, context.Cause(ctx))
	j.mu.Lock()
	defer j.mu.Unlock()
	if s := &j.shards[shard]; s.term == ctx {
		patience := j.handover()
		if errors.Is(context.Cause(ctx), election.ErrLost) {
			patience += j.plan.ttl + j.plan.retryPeriod
		}
		if j.mended { // a client may wait before it connects again; a release over a dead connection is repeated later
			patience += j.plan.retryPeriod
		}
		if j.rushed { // each member may expect another one to lead the shard, until it reads their entries again
			patience += j.plan.retryPeriod
		}
		s.term, s.ended, s.patience = nil, time.Now(), patience
	}
}

// gone is called before a member crashes. Its shards must be led again within a TTL.
func (j *shardJudge) gone(m *shardMember) {
	j.mu.Lock()
	defer j.mu.Unlock()
	m.dead.Store(true)
	j.deaths = append(j.deaths, time.Now())
	for i := range j.shards {
		if s := &j.shards[i]; s.owner == m && s.term != nil {
			s.term, s.ended, s.patience = nil, time.Now(), j.plan.ttl+j.handover()
		}
	}
}

// expect is called before the events of a step.
func (j *shardJudge) expect(s shardStep) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.rushed = s.also != calm && s.after < j.plan.retryPeriod
}

// isMended is called when a member can reach Redis again.
func (j *shardJudge) isMended() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.mended = true
}

// mayBeDelayed reports whether a shard has no leader, and the release that would have ended its lock delay may have gone over a dead
// connection.
func (j *shardJudge) mayBeDelayed() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.mended && slices.ContainsFunc(j.shards, func(s shardState) bool { return s.term == nil })
}

// floor returns what a protected resource would: the highest epoch.
func (j *shardJudge) floor(_ context.Context, shard int) (uint64, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.shards[shard].epoch, nil
}

// owned returns how many shards each member works on.
func (j *shardJudge) owned() map[*shardMember]int {
	j.mu.Lock()
	defer j.mu.Unlock()
	owned := make(map[*shardMember]int)
	for _, s := range j.shards {
		if s.term != nil {
			owned[s.owner]++
		}
	}
	return owned
}

// settled is called when all guarantees are due: every shard has a running leader, and the members have equal numbers of shards,
// plus or minus one. It returns how many shards have moved.
func (j *shardJudge) settled(living []*shardMember) (moves int) {
	owned := j.owned()
	j.mu.Lock()
	defer j.mu.Unlock()
	share, total := j.plan.shards/len(living), 0
	for _, m := range living {
		total += owned[m]
		if owned[m] < share || owned[m] > share+1 {
			j.fault("%s leads %d of %d shards, and there are %d members", m.name, owned[m], j.plan.shards, len(living))
		}
	}
	if total != j.plan.shards {
		j.fault("the members that live lead %d of %d shards", total, j.plan.shards)
	}
	moves, j.moves = j.moves, 0
	return moves
}

// fewestMoves returns how many shards must move so that all members have equal numbers, plus or minus one.
func fewestMoves(shards int, living []*shardMember, owned map[*shardMember]int) int {
	moves, share, rest := shards, shards/len(living), shards%len(living)
	for _, m := range living {
		switch n := owned[m]; {
		case n > share && rest > 0: // it keeps one more
			moves -= share + 1
			rest--
		default:
			moves -= min(n, share)
		}
	}
	return moves
}
