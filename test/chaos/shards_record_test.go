//go:build chaos && linux

package chaos

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/terms"
)

// shardRecord has who worked on which shard. It is a list of the terms of each shard, in the order in which they began.
type shardRecord [][]*shardTerm

// shardTerm is the work of a member on a shard under one epoch.
type shardTerm struct {
	shard    int
	epoch    uint64
	by       string
	from, to int64
}

// add adds a piece of work. It returns its term if that is new.
func (r *shardRecord) add(e told) *shardTerm {
	for e.Shard >= len(*r) {
		*r = append(*r, nil)
	}
	terms := (*r)[e.Shard]
	for _, t := range terms {
		if t.by == e.by && t.epoch == e.Epoch {
			t.to = max(t.to, e.Return)
			return nil
		}
	}
	t := &shardTerm{e.Shard, e.Epoch, e.by, e.Call, e.Return}
	terms = append(terms, t)
	slices.SortStableFunc(terms, func(a, b *shardTerm) int { return cmp.Compare(a.from, b.from) })
	(*r)[e.Shard] = terms
	return t
}

// check looks for what must not be: two members that work on a shard at a time, and epochs that do not grow.
func (r shardRecord) check() error {
	for shard, ofShard := range r {
		var all []terms.Term
		for _, t := range ofShard {
			all = append(all, terms.Term{Who: t.by, Epoch: t.epoch, From: time.Unix(0, t.from), To: time.Unix(0, t.to)})
		}
		if err := terms.Check(all); err != nil {
			return fmt.Errorf("shard %d: %w", shard, err)
		}
	}
	return nil
}

// owned returns on how many shards each member has worked since then, and whether that is as it should be: the living members
// have all shards, and equally many, give or take one.
func (r shardRecord) owned(shards int, living []string, since int64) (owned map[string]int, even bool) {
	owned = make(map[string]int)
	for _, terms := range r {
		if len(terms) > 0 && terms[len(terms)-1].to >= since {
			owned[terms[len(terms)-1].by]++
		}
	}
	total, share := 0, shards/len(living)
	for _, member := range living {
		if n := owned[member]; n < share || n > share+1 {
			return owned, false
		}
		total += owned[member]
	}
	return owned, total == shards
}

// figures is what a change of the members has led to.
type figures struct {
	moves   int             // shards that went to another member
	unled   []time.Duration // in ascending order: how long shards had no leader
	settled time.Duration   // after which the last shard had its leader
}

// since returns the figures of a change. Before it every shard had a leader.
func (r shardRecord) since(change int64) (f figures) {
	for _, terms := range r {
		for i, t := range terms {
			if i == 0 || t.from < change {
				continue
			}
			last := terms[i-1]
			if last.by != t.by {
				f.moves++
			}
			// Who is killed or frozen does not tell of its last piece of work.
			f.unled = append(f.unled, time.Duration(t.from-max(last.to, change)))
			f.settled = max(f.settled, time.Duration(t.from-change))
		}
	}
	slices.Sort(f.unled)
	return f
}

// shardRecord returns a copy of what is known by now.
func (h *history) shardRecord() shardRecord {
	h.mu.Lock()
	defer h.mu.Unlock()
	r := make(shardRecord, len(h.shards))
	for shard, terms := range h.shards {
		for _, t := range terms {
			copied := *t
			r[shard] = append(r[shard], &copied)
		}
	}
	return r
}

// TestShardRecord gives the check records that it must accept, and others that it must not.
func TestShardRecord(t *testing.T) {
	t.Parallel()
	work := func(by string, shard int, epoch uint64, from, to int64) told {
		return told{event{What: works, Shard: shard, Epoch: epoch, Call: from, Return: to}, by, 0}
	}
	for name, c := range map[string]struct {
		pieces []told
		valid  bool
	}{
		"one after the other":         {[]told{work("a", 1, 1, 0, 2), work("a", 1, 1, 3, 5), work("b", 1, 2, 5, 6)}, true},
		"told in another order":       {[]told{work("b", 1, 2, 5, 6), work("a", 1, 1, 0, 2), work("a", 1, 1, 3, 5)}, true},
		"two shards":                  {[]told{work("a", 0, 1, 0, 9), work("b", 1, 1, 0, 9)}, true},
		"two at a time":               {[]told{work("a", 1, 1, 0, 2), work("b", 1, 2, 3, 4), work("a", 1, 1, 5, 6)}, false},
		"the same epoch twice":        {[]told{work("a", 1, 1, 0, 2), work("b", 1, 1, 3, 4)}, false},
		"a lower epoch later":         {[]told{work("a", 1, 3, 0, 2), work("b", 1, 2, 3, 4)}, false},
		"the same member, once more":  {[]told{work("a", 1, 1, 0, 2), work("a", 1, 2, 3, 4)}, true},
		"the same member, overlapped": {[]told{work("a", 1, 1, 0, 4), work("a", 1, 2, 3, 5)}, false},
	} {
		var r shardRecord
		for _, e := range c.pieces {
			r.add(e)
		}
		if err := r.check(); (err == nil) != c.valid {
			t.Errorf("%s: %v", name, err)
		}
	}
}
