package redlockctrl

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/utils/ptr"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

var _ map[Manager]struct{} // a Manager stays comparable

func TestLabelComesFromTheFlagThenTheVariableThenTheField(t *testing.T) {
	for settings, want := range map[string]string{
		"":                                      "field",
		"REDLOCK_LABEL=variable":                "variable",
		"REDLOCK_LABEL=variable --r-label=flag": "flag",
		"REDLOCK_LABEL=variable --r-label=":     "",
	} {
		t.Run(settings, func(t *testing.T) {
			if c, err := configure(t, Config{Label: "field"}, settings); c.Label != want || err != nil {
				t.Errorf("Label is %q (%v), want %q", c.Label, err, want)
			}
		})
	}
}

func TestLabelNeedsAnIDThatCanBeItsValue(t *testing.T) {
	for _, id := range []string{"", strings.Repeat("a", 64)} {
		o := options()
		o.LeaderElectionID = id
		_, err := Config{Label: "leader-of"}.NewManager(noCluster, o)
		if err == nil || !strings.Contains(err.Error(), `Options.LeaderElectionID is "`+id+`", which cannot be the value`) {
			t.Errorf("with the ID %q: %v", id, err)
		}
	}
}

func TestLabelOutsideOfAPodCostsOneLine(t *testing.T) {
	_, err := os.Stat(namespaceFile)
	isInPod, wantLines := err == nil, 1
	if isInPod { // a test cannot hide that file, so it checks the opposite
		wantLines = 0
	}
	t.Setenv("POD_NAMESPACE", "")
	lines, o := 0, options()
	o.Logger = funcr.New(func(_, line string) { lines += strings.Count(line, "outside of a Pod") }, funcr.Options{})
	mgr, err := Config{Label: "leader-of"}.NewManager(noCluster, o)
	if err != nil || (mgr.label != nil) != isInPod || lines != wantLines {
		t.Errorf("in a Pod: %t; %d lines, and the error %v", isInPod, lines, err)
	}
}

// podServer is an API server with one Pod.
type podServer struct {
	isAway, isLabelled atomic.Bool
}

func (s *podServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	switch {
	case !strings.Contains(r.URL.Path, "/pods"):
	case s.isAway.Load():
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	case r.Method == http.MethodPatch:
		s.isLabelled.Store(strings.Contains(string(body), `"leader-of":"id"`))
	}
	w.Header().Set("Content-Type", "application/json")
	pod := corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "pod"}}
	if s.isLabelled.Load() {
		pod.Labels = map[string]string{"leader-of": "id"}
	}
	if strings.HasSuffix(r.URL.Path, "/pods") {
		_ = json.NewEncoder(w).Encode(corev1.PodList{Items: []corev1.Pod{pod}})
		return
	}
	_, _ = io.WriteString(w, "{}")
}

// startLabelled returns a leader whose label is set, after an API server that was away at its election.
func startLabelled(t *testing.T, redis *redistest.Server) (r replica, pods *podServer) {
	t.Helper()
	t.Setenv("POD_NAMESPACE", "ns")
	t.Setenv("POD_NAME", "pod")
	pods = new(podServer)
	pods.isAway.Store(true)
	api := httptest.NewServer(pods)
	t.Cleanup(api.Close)
	c, o := Config{Label: "leader-of", Name: "eu", Durable: true, Redis: connect.Config{Addresses: []string{redis.Addr()}}}, options()
	c.Redis.Manager.OperationTimeout = redistest.OperationTimeout
	o.LeaderElectionReleaseOnCancel, o.RetryPeriod = true, ptr.To(100*time.Millisecond)
	mgr, err := c.NewManager(&rest.Config{Host: api.URL}, o)
	if err != nil {
		t.Fatal(err)
	}
	r = replica{mgr, t, make(chan error, 1)}
	go func() { r.stopped <- r.Start(t.Context()) }()
	receive(t, r.Elected())
	pods.isAway.Store(false)
	wait.For(t, "the Pod has the label", pods.isLabelled.Load)
	return r, pods
}

func TestLabelDelaysTheReleaseOnlyForItsGrace(t *testing.T) {
	t.Setenv("POD_NAMESPACE", "ns")
	synctest.Test(t, func(t *testing.T) {
		w := newJobWorld(t, time.Hour)
		p := w.start(Config{Label: "leader-of", Durable: true})
		receive(t, p.Elected())
		p.fault.Store(apiHangsForPods)
		began := time.Now()
		p.stop()
		if took := time.Since(began); took != labelGrace || p.result != nil || w.redis.Exists("{ns/id}:lease") {
			t.Errorf("Start returns %v after %v, and leaves the keys %q", p.result, took, w.redis.Keys())
		}
	})
}

func TestLabelIsRemovedAfterALoss(t *testing.T) {
	redis := redistest.Start(t)
	r, pods := startLabelled(t, redis)
	redis.Client().Del(t.Context(), "{ns/eu}:lease")
	if err := receive(t, r.stopped); !errors.Is(err, election.ErrLost) {
		t.Errorf("Start returns %v", err)
	}
	wait.For(t, "the label is gone", func() bool { return !pods.isLabelled.Load() })
}

func TestReplicasWithoutAnElectionLeaveEachOtherTheLabel(t *testing.T) {
	t.Setenv("POD_NAMESPACE", "ns")
	pods := new(podServer)
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("labelSelector") {
			t.Error("it looks for other Pods with the label")
		}
		pods.ServeHTTP(w, r)
	}))
	t.Cleanup(api.Close)
	mgr, err := Config{Label: "leader-of"}.NewManager(&rest.Config{Host: api.URL}, options())
	if err != nil {
		t.Fatal(err)
	}
	replica{mgr, t, make(chan error, 1)}.start()
	wait.For(t, "the Pod has the label", pods.isLabelled.Load)
}
