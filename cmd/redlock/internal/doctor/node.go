package doctor

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/conn"
	"github.com/ndyakov/go-redlock/internal/wire"
)

// minTrialTimeout keeps a short --timeout from failing the trials: the latency has its own finding.
const minTrialTimeout = 5 * time.Second

// nodeCheck examines one node. It reports only what Redis refuses: the verdict of the Manager names a node that is silent.
type nodeCheck struct {
	conn.Node
	timeout time.Duration // The candidates give each command this much time.

	report  Report
	servers []facts
	led     bool // The trial term has succeeded.

	// betterAddress is nil unless the address is wrong. The report then has only that finding.
	betterAddress *Setup
}

func (n *nodeCheck) rejectAddress(finding string, better Setup) {
	n.betterAddress = &better
	n.find(finding)
}

// tryLeases tries what candidates do.
func (n *nodeCheck) tryLeases(ctx context.Context, o Options, trial trialKeys) {
	ownKey := trial.lease
	if o.Keys != nil {
		if ownKey = o.Keys.Lease; !n.tryElection(ctx, *o.Keys) {
			return
		}
	}
	n.tryTimeInScript(ctx, ownKey)
	err := n.probe(ctx, trial.all()...)
	switch {
	case err == nil:
		n.tryTerm(ctx, trial)
	case !lacksRight(err):
		n.findRefusedLease(err, trial.prefix+"*")
	case o.Keys == nil:
		n.noteUnchecked(n.Name, "whether it grants a lease (give the NAME of an election whose keys the Redis user can access)")
	default:
		n.noteUnchecked(n.Name, fmt.Sprintf("a whole trial term (the Redis user needs ~%s*)", trial.prefix))
		n.inferFromRights(ctx, *o.Keys)
	}
}

func (n *nodeCheck) trialTimeout() time.Duration { return max(n.timeout, minTrialTimeout) }

func (n *nodeCheck) find(text string) {
	n.report.Findings = append(n.report.Findings, n.Name+": "+text)
}

func (n *nodeCheck) note(topic, text string) {
	n.report.Notes = append(n.report.Notes, topic+": "+n.Name+": "+text)
}

func (n *nodeCheck) noteUnchecked(server, what string) {
	n.report.Notes = append(n.report.Notes, server+": not checked: "+what)
	n.report.Incomplete = true
}

func (n *nodeCheck) noteNoID(server string, f facts) {
	cause := "INFO shows neither master_replid nor run_id, and no setting helps"
	if lacksRight(f.infoErr) {
		cause = "the Redis user needs +info"
	}
	n.report.Notes = append(n.report.Notes, forDelay+": "+server+": candidates cannot tell which server answers: "+cause)
}

// tryTimeInScript adds a note if scripts cannot call TIME, which shards need. The key only routes the script to a server.
func (n *nodeCheck) tryTimeInScript(ctx context.Context, key string) {
	if n.Client.Eval(ctx, "return 1", []string{key}).Err() != nil {
		return // Other checks report a server that runs no scripts.
	}
	err := n.Client.Eval(ctx, "return redis.call('TIME')", []string{key}).Err()
	switch {
	case !isRefusal(err):
	case lacksRight(n.Client.Time(ctx).Err()):
		n.note(forShards, "the Redis user needs +time")
	default:
		n.note(forShards, "scripts may not call TIME there, so shards do not work")
	}
}

// examineServers measures the node, or every primary of a Cluster, and asks how it is set up.
func (n *nodeCheck) examineServers(ctx context.Context, samples int) {
	var mu sync.Mutex
	examine := func(ctx context.Context, name string, client *redis.Client) {
		s, answers := measure(ctx, name, client, samples)
		f := askFacts(ctx, client)

		mu.Lock()
		defer mu.Unlock()
		if wrong := (wire.SettingError{}); errors.As(f.waitErr, &wrong) { // A Sentinel responds to PING and INFO, but has no WAIT.
			n.rejectAddress(wrong.Advice, setupOfSentinelsAsServers)
			return
		}
		n.servers = append(n.servers, f)
		if isRefusal(f.infoErr) {
			n.noteUnchecked(name, "its role, persistence and eviction "+explainRefusal(f.infoErr, "INFO", "+info"))
		}
		if isRefusal(f.configErr) {
			n.noteUnchecked(name, "when it writes to disk "+explainRefusal(f.configErr, "CONFIG GET", "+config|get"))
		}
		if f.lacksID {
			n.noteNoID(name, f)
		}
		if answers {
			n.report.Servers = append(n.report.Servers, s)
			n.report.Findings = append(n.report.Findings, s.findings(n.timeout)...)
		}
	}
	switch client := n.Client.(type) {
	case *redis.Client:
		examine(ctx, n.Name, client)
	case *redis.ClusterClient:
		_ = client.ForEachMaster(ctx, func(ctx context.Context, c *redis.Client) error {
			examine(ctx, c.Options().Addr, c)
			return nil
		})
	}
}
