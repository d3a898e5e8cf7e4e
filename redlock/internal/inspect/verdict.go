package inspect

import (
	"fmt"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// Verdict has the fields of redlock.Verdict.
type Verdict struct{ Faults, Risks, Notes []error }

const (
	setDurable  = "set appendonly yes and appendfsync always, or Config.Volatile"
	secondTerm  = "a process that has not seen the last term can become a second leader, and epochs can repeat"
	epochRepeat = "gives an election no second leader, but epochs can repeat if no process remembers them and there is no fence floor"
	endsTerm    = ", and an eviction ends the term"
	cutOff      = "if it is cut off together with the leader and a replica is promoted, there are two leaders until the partition ends"
	needsRecord = "if the Redis user has +info and the keys that end in :term and :timer"
)

// addTo adds a statement about s to a list of a Verdict.
func (s *server) addTo(list *[]error, format string, args ...any) {
	*list = append(*list, describeFault(s.node, s.addr, fmt.Errorf(format, args...)))
}

// recordCovered records a loss of data that only leases with a lock delay survive.
func (s *server) recordCovered(v *Verdict, loss, by string) {
	s.addTo(&v.Notes, "%s: %s makes an election safe from this loss, %s; a lock without WithLockDelay can get a second holder", loss, by, needsRecord)
}

// recordCoveredWithID is recordCovered for a loss after which the server has older data. Only its ID shows that.
func (s *server) recordCoveredWithID(v *Verdict, loss string) {
	if s.info.Server().HasID() {
		s.recordCovered(v, loss, "Config.Volatile")
		return
	}
	s.addTo(&v.Notes, "%s: INFO shows no ID, so an election may not notice this loss, and then has two leaders for some seconds", loss)
}

func (s *server) judgeEviction(in *Inspection, v *Verdict) {
	limit, policy := s.info["maxmemory"], s.info["maxmemory_policy"]
	loss := fmt.Sprintf("its maxmemory-policy is %s, with a maxmemory of %s bytes, so it may evict leases", policy, limit)
	switch {
	case policy == "" || policy == "noeviction" || limit == "" || limit == "0":
	case policy == "volatile-ttl":
		s.addTo(&v.Risks, "%s: they expire soonest, so a full server evicts them first, and each eviction ends the term; "+
			"set noeviction, or give leases a Redis of their own", loss)
	case strings.HasPrefix(policy, "volatile-"): // The record and the counter have no TTL, so this policy does not evict them.
		s.recordCovered(v, loss+endsTerm, "the lock delay")
	case in.Volatile:
		s.recordCovered(v, loss+endsTerm, "Config.Volatile")
	default:
		s.addTo(&v.Faults, "%s and counters: %s; set noeviction, or Config.Volatile", loss, secondTerm)
	}
}

func (s *server) judgePersistence(in *Inspection, v *Verdict) {
	save, asked := s.config["save"]
	noAOF, fsync := s.info["aof_enabled"] == "0", s.config["appendfsync"]
	var loss string
	switch {
	case !in.NeedsPersistence:
		return
	case noAOF && asked && save == "":
		loss = "it has no persistence (appendonly is no, save is empty), so it restarts empty"
	case noAOF && asked:
		loss = "its appendonly is no, so it restarts from an older snapshot"
	case noAOF:
		loss = "its appendonly is no, so it may restart empty"
	case fsync != "" && fsync != "always":
		loss = "its appendfsync is " + fsync + ", so a crash loses its last writes"
	default:
		return
	}
	switch {
	case in.Volatile && noAOF && asked && save == "":
		s.recordCovered(v, loss, "Config.Volatile")
	case in.Volatile:
		s.recordCoveredWithID(v, loss)
	case noAOF && asked && save == "":
		s.addTo(&v.Faults, "%s: %s; %s", loss, secondTerm, setDurable)
	case len(in.Nodes) > 1:
		s.addTo(&v.Faults, "%s: it can grant leases and fencing tokens again that it has granted before; %s", loss, setDurable)
	case noAOF && !asked:
		s.addTo(&v.Risks, "%s: %s; %s", loss, secondTerm, setDurable)
	default:
		s.addTo(&v.Risks, "%s: that %s; %s", loss, epochRepeat, setDurable)
	}
}

func (s *server) judgeReplication(in *Inspection, v *Verdict) {
	if s.wait != nil && in.ReplicaAcks > 0 {
		remedy := "set 0"
		if !s.lacksWait() {
			remedy = "allow +wait, or set 0"
		}
		s.addTo(&v.Faults, "it refuses WAIT, so it grants no lease while Config.ReplicaAcks is %d: %s: %w", in.ReplicaAcks, remedy, s.wait)
	}
	if s.info["role"] == "active-replica" {
		s.addTo(&v.Faults, "its role is active-replica: each server of an active-active set-up grants the same lease; use a single primary")
	}
	replicas := s.info.Replicas()
	if s.info["connected_slaves"] == "" || s.info["role"] != "master" {
		return
	}
	switch {
	case in.ReplicaAcks > replicas:
		s.addTo(&v.Faults, "Config.ReplicaAcks is %d, and its number of replicas is %d: it grants no lease; add replicas, or lower the setting",
			in.ReplicaAcks, replicas)
	case replicas == 0:
	case s.hasFixedServers():
		s.judgeFixedServers(in, v, replicas)
	default:
		s.judgeMovingAddress(in, v, replicas)
	}
	const loss = "it has replicas, so a failover can lose its last writes"
	if replicas > 0 && in.Volatile {
		s.recordCoveredWithID(v, loss)
	} else if replicas > 0 {
		s.addTo(&v.Risks, "%s: that %s; set Config.Volatile", loss, epochRepeat)
	}
}

// lacksWait reports whether no right would let the user send WAIT.
func (s *server) lacksWait() bool { return s.wait != nil && !transport.IsNoPermission(s.wait) }

// acksForMajority returns how many replicas make a majority together with their primary.
func acksForMajority(replicas int) int { return (replicas + 1) / 2 }

// judgeFixedServers judges a primary of Sentinel or of a Cluster, where two majorities share a server.
func (s *server) judgeFixedServers(in *Inspection, v *Verdict, replicas int) {
	switch needed := acksForMajority(replicas); {
	case s.lacksWait():
		s.addTo(&v.Notes, "%s; no setting prevents that, because the server has no WAIT", cutOff)
	case replicas == 1 && in.ReplicaAcks == 0:
		s.addTo(&v.Notes, "it has one replica: %s. A Config.ReplicaAcks of 1 prevents that, but then there is no leader while the replica is down, "+
			"unless you add a second one", cutOff)
	case replicas == 1:
		s.addTo(&v.Notes, "it has one replica, so with Config.ReplicaAcks there is no leader while that replica is down, as it is after a failover: "+
			"add a second replica")
	case in.ReplicaAcks < needed:
		s.addTo(&v.Risks, "%s: Config.ReplicaAcks is %d; set it to %d", cutOff, in.ReplicaAcks, needed)
	}
}

// judgeMovingAddress judges a primary with replicas behind one address. A provider may replace its servers, and WAIT counts any replica.
func (s *server) judgeMovingAddress(in *Inspection, v *Verdict, replicas int) {
	const setAddressTTL = "set Config.AddressTTL to the time for which the address can still lead to the old server; " +
		"it is needless if replicas are never promoted"
	const price = "with Config.ReplicaAcks there is no leader while too few replicas respond"
	switch {
	case in.HasAddressTTL && in.ReplicaAcks > 0:
		s.addTo(&v.Notes, "%s, and Config.AddressTTL does not need it: set it to 0", price)
	case in.HasAddressTTL:
	case in.ReplicaAcks >= acksForMajority(replicas):
		s.addTo(&v.Notes, "%s, and it prevents a second leader only while no server is replaced: instead, %s", price, setAddressTTL)
	default:
		s.addTo(&v.Risks, "it has replicas behind one address: if one is promoted and the leader still reaches the old primary, "+
			"there can be two leaders; %s", setAddressTTL)
	}
}

// slowOptions returns the options that keep a Sentinel client waiting for a silent machine, each with a better value. go-redis has
// normalised o: a timeout that is not positive is none, and a MaxRetries of -1 is 0.
func slowOptions(o *redis.Options) (advice []string) {
	if o.DialTimeout <= 0 || o.DialTimeout > time.Second {
		advice = append(advice, fmt.Sprintf("DialTimeout is %v, set 1s", o.DialTimeout))
	}
	if o.ReadTimeout <= 0 || o.ReadTimeout > 500*time.Millisecond {
		advice = append(advice, fmt.Sprintf("ReadTimeout is %v, set 500ms", max(o.ReadTimeout, 0)))
	}
	if o.MaxRetries > 0 {
		advice = append(advice, fmt.Sprintf("MaxRetries is %d, set -1", o.MaxRetries))
	}
	if o.DialerRetries != 1 {
		advice = append(advice, fmt.Sprintf("DialerRetries is %d, set 1", o.DialerRetries))
	}
	return advice
}

func (s *server) judgeClient(v *Verdict) {
	if s.sentinel == nil || s.sentinel.IdentitySuffix == wire.ClientOfConnect {
		return
	}
	if advice := slowOptions(s.sentinel); len(advice) > 0 {
		s.addTo(&v.Notes, "its Sentinel client may find a new primary so late that a term ends: %s", strings.Join(advice, "; "))
	}
}
