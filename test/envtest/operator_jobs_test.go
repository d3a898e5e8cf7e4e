//go:build envtest

package envtest

import (
	"context"
	"net/http"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/metrics"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/cronjob"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlockctrl"
)

func TestOperatorRunsJobsWithItsMetricsAndLivenessProbe(t *testing.T) {
	t.Parallel()
	api, namespace := newNamespace(t)
	probes, err := redistest.FreeAddr(t)
	checkRefused(t, err, "")
	leader := redlockctrl.Config{OrLease: true, Redis: connect.Config{Addresses: []string{redistest.Start(t).Addr()}}}
	mgr, err := leader.NewManager(apiServer.Config, manager.Options{
		LeaderElectionID: electionName, LeaderElectionNamespace: namespace,
		HealthProbeBindAddress: probes, Metrics: server.Options{BindAddress: "0"},
	})
	if err != nil {
		t.Fatal(err)
	}
	create := func(ctx context.Context, _ time.Time, _ uint64) error {
		return mgr.GetClient().Create(ctx, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, GenerateName: "run-"}})
	}
	for _, name := range []string{"first", "second"} {
		_, err = mgr.AddJobs(cronjob.Config{LeaseDuration: 3 * time.Second}, cronjob.Job{Name: name, Schedule: cronjob.Every(time.Second), Run: create})
		checkRefused(t, err, "")
	}
	var running sync.WaitGroup
	running.Go(func() {
		if err := mgr.Start(t.Context()); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(running.Wait)

	wait.For(t, "the jobs have created objects", func() bool {
		var created corev1.ConfigMapList
		return api.List(t.Context(), &created, client.InNamespace(namespace)) == nil && len(created.Items) >= 4
	})
	families, err := metrics.Registry.Gather()
	series := make(map[string]int)
	for _, f := range families {
		series[f.GetName()] = len(f.Metric)
	}
	if n := series["redlock_cron_failed_total"]; n != 2 {
		t.Errorf("the manager has the metrics of %d jobs: %v", n, err)
	}
	for _, check := range []string{"jobs", "jobs-2"} {
		answer, err := http.Get("http://" + probes + "/healthz/" + check)
		if err != nil {
			t.Fatal(err)
		}
		_ = answer.Body.Close()
		if answer.StatusCode != http.StatusOK {
			t.Errorf("the liveness check %q answers %s", check, answer.Status)
		}
	}
}
