package resourcelock_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"
	"github.com/redis/go-redis/v9"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	coordinationv1client "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/tools/leaderelection"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"
	"k8s.io/klog/v2"

	"github.com/ndyakov/go-redlock/internal/testkit/redisnodes"
	"github.com/ndyakov/go-redlock/redlock"
	"github.com/ndyakov/go-redlock/resourcelock"
)

// recordOf returns the record with which an elector acquires lock.
func recordOf(lock rl.Interface, d time.Duration) rl.LeaderElectionRecord {
	return rl.LeaderElectionRecord{
		HolderIdentity:       lock.Identity(),
		LeaseDurationSeconds: int(d / time.Second),
		AcquireTime:          metav1.Now(),
		RenewTime:            metav1.Now(),
	}
}

func offline(t *testing.T, n int) *redlock.Manager {
	t.Helper()
	var nodes []redlock.Node
	for range n {
		c := redis.NewClient(&redis.Options{Addr: "127.0.0.1:1"})
		t.Cleanup(func() { _ = c.Close() })
		nodes = append(nodes, c)
	}
	m, err := redlock.NewWithConfig(redlock.Config{}, nodes...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close() })
	return m
}

func TestBadConfigIsReportedByField(t *testing.T) {
	single, three := offline(t, 1), offline(t, 3)
	lease := &resourcelock.Lease{Client: coordinationv1client.New(nil)} // New does no I/O
	for _, c := range []struct {
		cfg   resourcelock.Config
		words []string
	}{
		{resourcelock.Config{Name: "n"}, []string{"Config.Manager", "nil"}},
		{resourcelock.Config{Manager: single}, []string{"Config.Name", `""`}},
		{resourcelock.Config{Manager: single, Name: "a}b"}, []string{"Config.Name", `"a}b"`}},
		{resourcelock.Config{Manager: single, Namespace: "x/y", Name: "n"}, []string{"Config.Namespace", `"x/y"`}},
		{resourcelock.Config{Manager: single, Name: "n", LeaseDuration: -time.Second}, []string{"Config.LeaseDuration", "-1s"}},
		{resourcelock.Config{Manager: single, Name: "n", LeaseDuration: 2 * time.Millisecond}, []string{"Config.LeaseDuration", "2ms", "drift"}},
		{resourcelock.Config{Manager: single, Name: "n", Identity: strings.Repeat("x", redlock.MaxMetadata)}, []string{"Config.Identity", "65536"}},
		{resourcelock.Config{Manager: single, Name: "n", Identity: "a\xff"}, []string{"Config.Identity", "UTF-8"}},
		{resourcelock.Config{Manager: three, Name: "n", FenceFloor: func(context.Context) (uint64, error) { return 0, nil }}, []string{"Config.FenceFloor", "Redlock"}},
		{resourcelock.Config{Manager: single, Namespace: "ns", Name: "n", OrLease: lease, AndLease: lease}, []string{"Config.OrLease", "AndLease"}},
		{resourcelock.Config{Manager: single, Namespace: "ns", Name: "n", OrLease: &resourcelock.Lease{}}, []string{"Config.OrLease.Client", "nil"}},
		{resourcelock.Config{Manager: single, Namespace: "ns", Name: "n", AndLease: &resourcelock.Lease{}}, []string{"Config.AndLease.Client", "nil"}},
		{resourcelock.Config{Manager: single, Name: "n", RetryPeriod: -time.Second}, []string{"Config.RetryPeriod", "-1s"}},
		{resourcelock.Config{Manager: single, Name: "n", MaxAPIOutage: -time.Second}, []string{"Config.MaxAPIOutage", "-1s"}},
		{resourcelock.Config{Manager: single, Name: "n", OrLease: lease}, []string{"Config.Namespace", "OrLease"}},
	} {
		_, err := resourcelock.New(c.cfg)
		if err == nil {
			t.Fatalf("no error, want one that says %q", c.words)
		}
		for _, w := range c.words {
			if !strings.Contains(err.Error(), w) {
				t.Errorf("error %q does not say %q", err, w)
			}
		}
	}
	l, err := resourcelock.New(resourcelock.Config{Manager: single, Namespace: "ns", Name: "n"})
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(l.Identity(), "_") || l.Describe() != "ns/n" || l.NeedLeaderElection() || l.Epoch() != 0 {
		t.Errorf("identity %q, described as %q", l.Identity(), l.Describe())
	}
}

// recorder records events.
type recorder struct{ events []string }

func (r *recorder) Eventf(obj runtime.Object, kind, reason, message string, args ...any) {
	r.events = append(r.events, fmt.Sprintf("%s %s %s %s", obj.GetObjectKind().GroupVersionKind(), kind, reason, fmt.Sprintf(message, args...)))
}

func TestEventsAreOnTheLeaseThatClientGoWouldUse(t *testing.T) {
	r := new(recorder)
	l, err := resourcelock.New(resourcelock.Config{Manager: offline(t, 1), Namespace: "ns", Name: "n", Identity: "me", EventRecorder: r})
	if err != nil {
		t.Fatal(err)
	}
	l.RecordEvent("became leader")
	want := "coordination.k8s.io/v1, Kind=Lease " + corev1.EventTypeNormal + " LeaderElection me became leader"
	if len(r.events) != 1 || r.events[0] != want {
		t.Fatalf("events %q, want %q", r.events, want)
	}
}

// Otherwise every term would end at the first renewal that comes too late.
func TestShorterLeaseDurationThanTheElectorsIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		var logged string
		ctx := klog.NewContext(t.Context(), funcr.New(func(_, line string) {
			mu.Lock()
			defer mu.Unlock()
			logged += line + "\n"
		}, funcr.Options{}))
		s := redisnodes.Start(t, 1)
		candidateWith := func(d time.Duration) *candidate {
			return newCandidate(t, s.Manager(t), d.String(), func(cfg *resourcelock.Config, _ *leaderelection.LeaderElectionConfig) {
				cfg.LeaseDuration = d
			}).runIn(t, ctx)
		}
		short := candidateWith(2 * time.Second)
		time.Sleep(time.Minute)
		if len(short.epochs()) > 0 || s.HasLease() {
			t.Errorf("it has led %d times", len(short.epochs()))
		}
		mu.Lock()
		if want := "Config.LeaseDuration is 2s, and the elector's LeaseDuration is 15s"; !strings.Contains(logged, want) {
			t.Errorf("client-go does not log %q, but:\n%s", want, logged)
		}
		mu.Unlock()

		long := candidateWith(time.Minute)
		time.Sleep(5 * time.Minute)
		if !long.elector.IsLeader() || len(long.epochs()) != 1 {
			t.Errorf("with a longer one it leads: %v, and started %d times", long.elector.IsLeader(), len(long.epochs()))
		}
	})
}
