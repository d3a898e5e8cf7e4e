package acl

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

// clustered returns the additional rules for a Cluster client.
func clustered(t *testing.T) []string {
	t.Helper()
	guide, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	rules := regexp.MustCompile("Cluster client\\*\\* also needs `(.*?)`").FindSubmatch(guide)
	if rules == nil {
		t.Fatal("docs/connect.md has no rules for a Cluster client")
	}
	return strings.Fields(string(rules[1]))
}

func without(rules []string, unwanted ...string) []string {
	return slices.DeleteFunc(slices.Clone(rules), func(rule string) bool { return slices.Contains(unwanted, rule) })
}

// newCluster returns a Cluster of one server with all slots, which is enough to show the rights.
func newCluster(t *testing.T, rules []string) *server {
	t.Helper()
	return restrict(t, redistest.StartClusterOfOne(t), append(documented(t), rules...))
}

// leaseOnCluster acquires and releases a lease with a Cluster client, whose user has these additional rules.
func leaseOnCluster(t *testing.T, rules []string) (refused []string, err error) {
	t.Helper()
	s := newCluster(t, rules)
	client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{s.addr}, Username: user, Password: "PASSWORD"})
	defer client.Close()
	m, err := redlock.NewSingle(client, redlock.Config{OperationTimeout: 5 * time.Second, Attempts: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	lock := m.NewLock(leaseKey, redlock.WithQuorumFencing(counterKey))
	if err = lock.TryLock(t.Context()); err == nil {
		err = lock.Unlock(t.Context())
	}
	return s.refused(t), err
}

// Only the newest go-redis sends CLUSTER SHARDS, so make test-versions runs this test and the next one too.
func TestClusterClientIsRefusedNothing(t *testing.T) {
	t.Parallel()
	if refused, err := leaseOnCluster(t, clustered(t)); err != nil || len(refused) > 0 {
		t.Errorf("the user was refused %q: %v", refused, err)
	}
}

func TestClusterClientWorksWithoutTheRightForShards(t *testing.T) {
	t.Parallel()
	refused, err := leaseOnCluster(t, without(clustered(t), "+cluster|shards"))
	if err != nil || len(without(refused, "command cluster|shards")) > 0 {
		t.Errorf("the user was refused %q: %v", refused, err)
	}
}

// ASKING is left out, because it is sent only while a slot moves.
func TestOldestClusterClientNeedsTheOtherRules(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"cluster|slots", "command"} {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			refused, _ := leaseOnCluster(t, without(clustered(t), "+cluster|shards", "+"+command))
			if !slices.Contains(refused, "command "+command) {
				t.Errorf("without it the user was refused only %q", refused)
			}
		})
	}
}

// Redis 6.2 has no CLUSTER SHARDS, and make test-servers runs this test with it.
func TestDocumentedUserOfAClusterCanBeCreated(t *testing.T) {
	newServer(t, append(documented(t), clustered(t)...))
}
