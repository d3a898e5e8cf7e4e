package wire

import (
	"cmp"
	"strconv"
	"strings"
)

// Info has the fields of a reply to INFO.
type Info map[string]string

// ParseInfo reads a reply to INFO.
func ParseInfo(text string) Info {
	info := make(Info)
	for line := range strings.Lines(text) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), ":"); ok {
			info[name] = value
		}
	}
	return info
}

// IsReplica reports whether a replica has sent the reply.
func (i Info) IsReplica() bool { return IsReplicaRole(i["role"]) }

// IsReplicaRole takes the role in INFO or HELLO. Kvrocks says "slave" in both.
func IsReplicaRole(role string) bool { return role == "slave" || role == "replica" }

// Server says who a server is. Redis shows two IDs in INFO. Other servers show only one of them, or fill one with zeros, which is
// no ID. Then the other ID stands in for it. The zero value is a server without an ID.
//
// Scripts have the same rule in lib/node.lua, and a test compares the two.
type Server struct {
	ReplID string // It names the history of the data, and changes with a restart, a promotion, and the first replica.
	RunID  string // It names the process, and changes with a restart.
}

// Server returns who has sent the reply.
func (i Info) Server() Server {
	replID, runID := idIn(i["master_replid"]), idIn(i["run_id"])
	return Server{ReplID: cmp.Or(replID, runID), RunID: cmp.Or(runID, replID)}
}

// HasID reports whether the server can be told from others.
func (s Server) HasID() bool { return s != Server{} }

// idIn returns the hexadecimal digits with which a value begins, or "" if they are all zeros.
func idIn(value string) string {
	id := strings.TrimSuffix(value, strings.TrimLeft(value, "0123456789abcdefABCDEF"))
	if strings.Trim(id, "0") == "" {
		return ""
	}
	return id
}

// IsCluster reports whether the server is a node of a Cluster.
func (i Info) IsCluster() bool { return i["cluster_enabled"] == "1" }

// Replicas returns the number of connected replicas, or 0 if the server does not tell.
func (i Info) Replicas() int {
	n, _ := strconv.Atoi(i["connected_slaves"])
	return max(n, 0)
}
