package scan

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/redis/go-redis/v9"
	"go.uber.org/goleak"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func names(t *testing.T, client redis.UniversalClient, namespace string) (found []string) {
	t.Helper()
	err := Find(t.Context(), client, namespace, func(n Name, _ Kind) { found = append(found, n.Name) })
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(found)
	return slices.Compact(found)
}

func TestElectionsOfANamespaceAreFound(t *testing.T) {
	client := redis.NewClient(&redis.Options{Addr: redistest.Start(t).Addr()})
	defer client.Close()
	for _, key := range []string{
		"{ns/led}:lease", "{ns/led}:epoch", "{ns/vacant}:epoch", "{ns/without-epochs}:lease", "{ns/with/slash}:lease",
		"{ns/other}:store", "{ns/}:lease", "{ns2/far}:lease", "{/near}:lease", "ns/plain", "{n*/star}:lease", "{nanas/x}:lease",
		"{ns/asked}", "{ns/asked}:control-fence", "{ns/new}:control",
	} {
		if err := client.Set(t.Context(), key, 1, 0).Err(); err != nil {
			t.Fatal(err)
		}
	}
	for namespace, want := range map[string][]string{
		"ns": {"led", "new", "vacant", "with/slash", "without-epochs"}, "": {"near"}, "n*": {"star"}, "nobody": nil,
	} {
		if got := names(t, client, namespace); !slices.Equal(got, want) {
			t.Errorf("namespace %q has %q, want %q", namespace, got, want)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := Find(ctx, client, "ns", func(Name, Kind) {}); err == nil {
		t.Error("an ended context is no error")
	}
}

func TestElectionsOnEveryPrimaryOfAClusterAreFound(t *testing.T) {
	client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: redistest.StartCluster(t).Addrs()})
	defer client.Close()
	var want []string
	for i := range 30 {
		name := fmt.Sprintf("election-%02d", i)
		if err := client.Set(t.Context(), "{ns/"+name+"}:epoch", 1, 0).Err(); err != nil {
			t.Fatal(err)
		}
		want = append(want, name)
	}
	if got := names(t, client, "ns"); !slices.Equal(got, want) {
		t.Errorf("found %q", got)
	}
}
