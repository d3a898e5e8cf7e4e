package doctor

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"time"

	"github.com/go-logr/logr"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/conn"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock"
)

const trialTTL = time.Minute

// trialKeys are the keys of an election that nobody else takes part in.
type trialKeys struct {
	prefix                 string // The keys of all trials begin with prefix.
	lease, counter, value  string
	record, timer, history string
}

// newTrialKeys returns keys that share one slot of a Cluster. If election is not nil, they share its slot.
func newTrialKeys(election *candidate.Keys) trialKeys {
	prefix, id := "redlock:doctor:", "{"+rand.Text()+"}"
	if election != nil {
		prefix, id = strings.TrimSuffix(election.Lease, "lease")+"doctor:", rand.Text()
	}
	name := prefix + id // The name does not end in ":lease", so redlock status does not list it.
	k := trialKeys{prefix: prefix, lease: name, counter: name + ":counter", value: name + ":value"}
	k.record, k.timer, k.history = wire.DelayKeys(k.lease)
	return k
}

func (k trialKeys) all() []string {
	return []string{k.lease, k.counter, k.value, k.record, k.timer, k.history}
}

// tryTerm leads a whole term on the node, and removes its keys. A probe has shown that the user may delete them.
func (n *nodeCheck) tryTerm(ctx context.Context, keys trialKeys) {
	defer n.removeKeys(ctx, keys)

	// With Volatile, AddressTTL or ReplicaAcks, the first term on new keys may have to wait.
	m, err := redlock.NewSingle(n.Client, redlock.Config{Expiry: trialTTL, OperationTimeout: n.trialTimeout()})
	if err == nil {
		defer m.Close() // Close waits for commands that are under way, so it must run before removeKeys.
		err = n.lead(ctx, m, keys)
	}
	if err != nil {
		n.find("a trial term failed: " + err.Error())
		return
	}
	n.led = true
	if terms, _ := m.History(ctx, keys.lease, keys.counter); len(terms) != 1 || terms[0].Reason != redlock.EndReleased {
		n.note(forHistory, "the trial term is not in its history: the Redis user needs "+historyRules)
	}
}

// lead does what a leader and a job do, from the acquisition to the release.
func (n *nodeCheck) lead(ctx context.Context, m *redlock.Manager, keys trialKeys) error {
	witness := m.NewWitness(keys.lease, keys.counter, logr.Discard())
	lock := m.NewLock(keys.lease, redlock.WithLockDelay(witness), redlock.WithQuorumFencing(keys.counter), redlock.WithIdentity("doctor"))
	if _, _, err := witness.Holder(ctx, trialTTL); err != nil {
		return err
	}
	if err := lock.TryLock(ctx); err != nil {
		return err
	}
	if err := lock.Extend(ctx, trialTTL); err != nil {
		return err
	}
	if err := lock.Store(ctx, keys.value, "trial", trialTTL); err != nil {
		return err
	}
	return lock.Unlock(ctx)
}

// removeKeys also runs after an interruption, because the counter and the record never expire.
func (n *nodeCheck) removeKeys(ctx context.Context, keys trialKeys) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), n.trialTimeout())
	defer cancel()
	if err := n.Client.Del(ctx, keys.all()...).Err(); err != nil {
		n.find(fmt.Sprintf("the keys of the trial term may be left (%v): delete those that begin with %s", err, keys.lease))
	}
}

// tryLease tries a lease with the settings of the candidates, on all nodes together.
func (r *Report) tryLease(ctx context.Context, c *conn.Connection, key string) {
	lock := c.Manager.NewLock(key) // This lock uses a plain SET, because Redis 6 exempts scripts from min-replicas-to-write.
	if err := lock.TryLock(ctx); err != nil {
		r.Findings = append(r.Findings, "a trial lease failed: "+flagNames.Replace(err.Error()))
		return
	}
	// Unlock fails for a node that is merely slower than the majority, and does not wait for that node.
	_ = lock.Unlock(ctx)
	for _, n := range c.Nodes {
		_ = n.Client.Del(ctx, key).Err() // If Del fails, the key expires.
	}
}
