// Package doctor checks whether Redis is set up to keep leases.
package doctor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/conn"
	"github.com/ndyakov/go-redlock/internal/candidate"
)

// Report is the result of all checks. Its JSON names are part of the command's interface.
type Report struct {
	Servers  []Server `json:"servers"`
	Findings []string `json:"findings"` // what is wrong, and what to do about it
	Notes    []string `json:"notes"`    // what could not be checked, and what only some programs need

	Incomplete bool `json:"-"` // a note says what could not be checked
}

func (r *Report) noteUnchecked(notes ...string) {
	r.Notes = append(r.Notes, notes...)
	r.Incomplete = r.Incomplete || len(notes) > 0
}

// Server is one Redis server: a node, or a primary of a node that is a Cluster.
type Server struct {
	Name    string       `json:"name"`
	Median  Milliseconds `json:"medianMilliseconds"` // of a round trip
	P99     Milliseconds `json:"p99Milliseconds"`
	Slowest Milliseconds `json:"slowestMilliseconds"`
	Clock   Milliseconds `json:"clockMilliseconds"` // ahead of this machine's
}

// Milliseconds is a duration that is shown in milliseconds.
type Milliseconds time.Duration

// MarshalJSON returns a number.
func (m Milliseconds) MarshalJSON() ([]byte, error) {
	return fmt.Appendf(nil, "%.3f", time.Duration(m).Seconds()*1000), nil
}

func (m Milliseconds) String() string { return time.Duration(m).Round(10 * time.Microsecond).String() }

// Examine checks every node, and measures its latency with a number of samples. With the keys of an election it also checks the rights
// that its candidates need. It leaves no key. If ctx ends first, the Report is incomplete.
func Examine(ctx context.Context, c *conn.Connection, keys *candidate.Keys, samples int) Report {
	v, err := c.Manager.Inspect(ctx)
	if err != nil {
		v.Faults = []error{err}
	}
	// Risks are findings, because the command has no fence floor.
	r := Report{Servers: []Server{}, Findings: describe(c, slices.Concat(v.Faults, v.Risks)), Notes: describe(c, v.Notes)}
	var mu sync.Mutex
	var group sync.WaitGroup
	for _, n := range c.Nodes {
		group.Go(func() {
			_ = forEachServer(ctx, n, func(ctx context.Context, name string, client redis.Cmdable) error { // the verdict names the silent ones
				s, ok := measure(ctx, name, client, samples)
				refused := refusedQuestions(ctx, name, client)
				mu.Lock()
				defer mu.Unlock()
				r.noteUnchecked(refused...)
				if ok {
					r.Servers = append(r.Servers, s)
					r.Findings = append(r.Findings, s.findings(c.Timeout)...)
				}
				return nil
			})
			if keys != nil {
				missing := missingRights(ctx, n, neededRights(*keys))
				forDelay := missingRights(ctx, n, rightsForDelay(*keys))
				forHistory := missingRights(ctx, n, rightsForHistory(*keys))
				forJobs := missingRights(ctx, n, rightsForJobs(*keys))
				mu.Lock()
				defer mu.Unlock()
				r.Findings = append(r.Findings, missing...)
				for _, m := range forDelay {
					r.Notes = append(r.Notes, "not every lease that Redis loses is noticed: "+m)
				}
				for _, m := range forHistory {
					r.Notes = append(r.Notes, "only for the history: "+m)
				}
				for _, m := range forJobs {
					r.Notes = append(r.Notes, "only for redlock run --once: "+m)
				}
			}
		})
	}
	group.Wait()
	r.tryLease(ctx, c, keys)
	return r
}

var flagNames = strings.NewReplacer("Config.Volatile", "--volatile (Config.Volatile)", "Config.ReplicaAcks", "--replica-acks (Config.ReplicaAcks)")

// describe returns entries of a redlock.Verdict with the names of the nodes and of the flags.
func describe(c *conn.Connection, entries []error) []string {
	texts := []string{}
	for _, entry := range entries {
		text := flagNames.Replace(entry.Error())
		for i, n := range c.Nodes {
			if rest, ok := strings.CutPrefix(text, fmt.Sprintf("redlock: node %d", i)); ok {
				text = n.Name + rest
			}
		}
		texts = append(texts, text)
	}
	return texts
}

// refusedQuestions returns a note for every question of Manager.Verify that the server refuses to answer, such as a managed one, or
// because of the user's rights.
func refusedQuestions(ctx context.Context, name string, client redis.Cmdable) (notes []string) {
	for _, question := range []struct {
		err   error
		rule  string
		about string
	}{
		{client.Info(ctx, "server").Err(), "+info", "its version, role, persistence and eviction"},
		{client.ConfigGet(ctx, "appendfsync").Err(), "+config|get", "when it writes to disk"},
	} {
		var refused redis.Error
		if errors.As(question.err, &refused) {
			notes = append(notes, fmt.Sprintf("%s: not checked: %s (it says %q; a Redis user with %s may ask)",
				name, question.about, refused, question.rule))
		}
	}
	return notes
}

// forEachServer calls f for the node, or for every primary of a Cluster.
func forEachServer(ctx context.Context, n conn.Node, f func(context.Context, string, redis.Cmdable) error) error {
	if cluster, ok := n.Client.(*redis.ClusterClient); ok {
		return cluster.ForEachMaster(ctx, func(ctx context.Context, c *redis.Client) error { return f(ctx, c.Options().Addr, c) })
	}
	return f(ctx, n.Name, n.Client)
}
