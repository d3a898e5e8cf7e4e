package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/conn"
)

// Kind is one of the four set-ups of docs/redis.md.
type Kind string

const (
	oneServer         Kind = "one server"
	behindOneName     Kind = "replicas behind one name"
	sentinelOrCluster Kind = "Sentinel or Cluster"
	independentNodes  Kind = "Redlock"
)

// Setup is the kind of a Redis, and the settings that suit it.
type Setup struct {
	Kind   Kind   `json:"kind"`
	Flags  string `json:"flags"`            // Flags is the line to copy. It is empty if candidates need no flags.
	Advice string `json:"advice,omitempty"` // Advice says when other flags are right.
	Risk   string `json:"risk,omitempty"`   // Risk says what can still give two leaders with these flags.

	OrLease       bool `json:"orLease,omitempty"`       // A Kubernetes Lease decides who leads.
	CarriesLeader bool `json:"carriesLeader,omitempty"` // Such a leader can outlive an outage of the API server.
}

const (
	riskCutOff = "If a primary is cut off together with the leader and a replica is promoted, there are two leaders until the " +
		"partition ends."
	riskNoID = "Candidates cannot tell this server from its replica. A failover that loses the last writes can give two leaders " +
		"for some seconds, whatever the flags are."
)

// setupOfSentinelsAsServers has only the address, because the other flags depend on servers that doctor has not reached.
var setupOfSentinelsAsServers = Setup{
	Kind:  sentinelOrCluster,
	Flags: "--redis=redis-sentinel://HOST:PORT,HOST:PORT,HOST:PORT?master_name=NAME",
	Advice: "List all Sentinels in one address (rediss-sentinel:// for TLS). SENTINEL MASTERS shows the name. " +
		"Run doctor again with that address to get the other flags.",
}

// exampleAddressTTL stands in for a time that only the provider knows.
const exampleAddressTTL = 30 * time.Second

// kindOf returns what the clients tell of the set-up. They do not know of replicas.
func kindOf(nodes []conn.Node) Kind {
	for _, n := range nodes {
		// go-redis gives a client of Sentinel the address "FailoverClient".
		if c, ok := n.Client.(*redis.Client); !ok || c.Options().Addr == "FailoverClient" {
			return sentinelOrCluster
		}
	}
	if len(nodes) > 1 {
		return independentNodes
	}
	return oneServer
}

// findSetup chooses the settings for the primaries. addressTTL is that of the candidates, or 0.
func findSetup(kind Kind, servers []facts, addressTTL time.Duration) Setup {
	var s Setup
	if kind == sentinelOrCluster || slices.ContainsFunc(servers, func(f facts) bool { return f.inCluster }) {
		s = setupWithFixedServers(servers)
	} else {
		s = setupOfAddresses(kind, servers, addressTTL)
	}
	if slices.ContainsFunc(servers, func(f facts) bool { return f.lacksID }) {
		s.Risk = strings.TrimSpace(s.Risk + " " + riskNoID)
	}
	return s
}

// setupWithFixedServers is for Sentinel or a Cluster. It offers --replica-acks only where WAIT has not been refused.
func setupWithFixedServers(servers []facts) Setup {
	if len(servers) == 0 {
		servers = []facts{{}} // A Cluster that does not answer has no known primaries.
	}
	fewest, most := servers[0].replicas, 0
	var waitErr error
	for _, f := range servers {
		fewest, most, waitErr = min(fewest, f.replicas), max(most, f.replicas), cmp.Or(waitErr, f.waitErr)
	}
	acks := fmt.Sprintf("--replica-acks=%d", max(min((most+1)/2, fewest), 1))
	s := Setup{Kind: sentinelOrCluster, Flags: "--volatile", Risk: riskCutOff}
	switch {
	case lacksRight(waitErr):
		s.Advice = "With two replicas for each primary and +wait for the Redis user, add " + acks + "."
	case lacksCommand(waitErr):
		s.Risk += " No setting prevents that, because the server has no WAIT."
	case fewest < 2:
		s.Advice = "With two replicas for each primary, add " + acks + "."
	default:
		s.Flags, s.Risk = s.Flags+" "+acks, ""
	}
	return s
}

// setupOfAddresses is for one address, or those of a Redlock.
func setupOfAddresses(kind Kind, servers []facts, addressTTL time.Duration) Setup {
	hasReplicas := slices.ContainsFunc(servers, func(f facts) bool { return f.replicas > 0 })
	mayForget := slices.ContainsFunc(servers, func(f facts) bool { return !f.keepsData })
	switch {
	case hasReplicas || addressTTL > 0:
		if kind == oneServer {
			kind = behindOneName
		}
		return Setup{Kind: kind, Flags: "--address-ttl=" + cmp.Or(addressTTL, exampleAddressTTL).String(),
			Advice: "The value must cover the time for which the name can still point to the old server after a failover. " +
				"If replicas are never promoted, --volatile is enough."}
	case !mayForget:
		return Setup{Kind: kind}
	case kind == oneServer:
		return Setup{Kind: kind, Flags: "--volatile", Advice: "If a provider can move the name to another server, set --address-ttl instead."}
	default:
		return Setup{Kind: kind, Flags: "--volatile"}
	}
}
