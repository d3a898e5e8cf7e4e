package doctor

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/wire"
)

// The topics of notes on what elections can do without.
const (
	forDelay   = "not every lease that Redis loses is noticed"
	forHistory = "only for the history"
	forJobs    = "only for redlock run --once"
	forShards  = "only for shards"
)

// tryElection runs the scripts of candidates on the keys of their election, in ways that change nothing. It reports whether the
// node would grant the lease.
func (n *nodeCheck) tryElection(ctx context.Context, keys candidate.Keys) bool {
	err := n.probe(ctx, keys.Lease, keys.Epoch)
	if err != nil && !isRefusal(err) {
		return false
	}
	n.findRefusedLease(err, keys.Lease, keys.Epoch)
	n.findForbiddenWrites(ctx, keys)
	n.trySubscription(ctx, wire.ReleaseChannel(keys.Lease))
	if err != nil {
		return false
	}

	// Redis checks the rights to the keys before it runs a script, and these scripts stop at a token that nobody has.
	token := wire.NewToken()
	record, timer, history := wire.DelayKeys(keys.Lease)
	tryKey := func(topic, key string, script *wire.Script, args ...wire.Arg) {
		if err := n.Client.Eval(ctx, script.Text, []string{keys.Lease, key}, args...).Err(); lacksRight(err) {
			n.note(topic, fmt.Sprintf("the Redis user may not use %s: allow it with ACL SETUSER and ~%s", key, key))
		}
	}
	tryKey(forDelay, record, wire.Store, token, 0, 0, "", 0)
	tryKey(forDelay, timer, wire.Renew, token, 1, 1)
	tryKey(forJobs, keys.LastRun, wire.Store, token, 0, 0, "", 0)

	read := n.Client.Eval(ctx, wire.History.Text, []string{keys.Lease, keys.Epoch, record, timer, history}, time.Now().UnixMilli())
	if isRefusal(read.Err()) {
		n.note(forHistory, fmt.Sprintf("it cannot be read (%v): the Redis user needs ~%s +lrange", read.Err(), history))
	}
	return true
}

// probe takes and releases a lease in one script if it is free, which no candidate can observe. The keys are the lease, its
// counter, and any others to which the user must have the right.
func (n *nodeCheck) probe(ctx context.Context, keys ...string) error {
	return n.Client.Eval(ctx, wire.Probe.Text, keys).Err()
}

// findRefusedLease adds a finding if err is the refusal of a probe.
func (n *nodeCheck) findRefusedLease(err error, keys ...string) {
	if isRefusal(err) {
		n.find(fmt.Sprintf("it refuses a lease (%v): %s", err, remedy(err, keys)))
	}
}

// remedy says what to do about a refusal. Redis 6 has the code in the middle of a script's error.
func remedy(err error, keys []string) string {
	switch text := err.Error(); {
	case strings.Contains(text, "OOM "):
		return "free memory, or raise maxmemory"
	case strings.Contains(text, "NOREPLICAS "):
		return "start its replicas, or lower min-replicas-to-write"
	case strings.Contains(text, "MISCONF "):
		return "check its log for why it cannot write to disk"
	case strings.Contains(text, wire.BadCounter), strings.Contains(text, "WRONGTYPE "):
		return "another program has written " + strings.Join(keys, " or ") + "; fix the key, or use another name"
	case strings.HasPrefix(text, "MOVED "):
		return "it is a node of a Cluster, so its address must begin with redis-cluster://"
	case strings.HasPrefix(text, "ERR unknown command"):
		return "leases need a server that runs scripts"
	default:
		return "it must be a primary, and the Redis user needs ~" + strings.Join(keys, " ~") + " +eval +get +set +incr +pttl +pexpire +del"
	}
}

// trySubscription does on the channel what a follower does.
func (n *nodeCheck) trySubscription(ctx context.Context, channel string) {
	ctx, cancel := context.WithTimeout(ctx, n.trialTimeout())
	defer cancel()
	sub := n.Client.Subscribe(ctx)
	defer sub.Close()
	for _, step := range []struct {
		command string
		send    func() error
	}{
		{"SUBSCRIBE", func() error { return sub.Subscribe(ctx, channel) }},
		{"PING", func() error { return sub.Ping(ctx) }},
		{"UNSUBSCRIBE", func() error { return sub.Unsubscribe(ctx, channel) }},
	} {
		err := step.send()
		if err == nil {
			err = awaitReply(ctx, sub)
		}
		if isRefusal(err) {
			text := fmt.Sprintf("it refuses %s (%v), so followers poll", step.command, err)
			if lacksRight(err) {
				text += fmt.Sprintf(": the Redis user needs &%s +subscribe +unsubscribe +ping", channel)
			}
			n.find(text)
		}
		if err != nil {
			return
		}
	}
}

// awaitReply waits for the reply to a command, and skips the messages of the election.
func awaitReply(ctx context.Context, sub *redis.PubSub) error {
	for {
		reply, err := sub.Receive(ctx)
		if _, isMessage := reply.(*redis.Message); !isMessage {
			return err
		}
	}
}
