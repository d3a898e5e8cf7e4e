//go:build envtest

package envtest

import (
	"context"
	"errors"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	"k8s.io/klog/v2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/fenced"
	"github.com/ndyakov/go-redlock/internal/testkit/port"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlockctrl"
)

// operatorPlan configures a candidate whose manager is that of redlockctrl. With byLease it has no address of Redis, and so is the
// manager of ctrl.NewManager.
type operatorPlan struct {
	Probes, Metrics    string // addresses
	Priority           int
	MaxAPIOutage       time.Duration
	ReleaseOnCancel    bool
	Volatile           bool
	FloorHangs         bool              // its FenceFloor never answers
	Labels             map[string]string // LeaderElectionLabels
	ElectionKubeconfig string            // for LeaderElectionConfig
	Writes             string            // the name of a ConfigMap that the leader signs
	Conversion         *conversionPlan
}

func (p plan) runOperator(ctx context.Context, cluster *rest.Config) (err error) {
	o := p.Operator
	options := ctrl.Options{
		Logger: klog.Background(), Metrics: metricsserver.Options{BindAddress: o.Metrics}, HealthProbeBindAddress: o.Probes,
		LeaderElection: true, LeaderElectionNamespace: p.Namespace, LeaderElectionID: p.Name,
		LeaderElectionReleaseOnCancel: o.ReleaseOnCancel, LeaderElectionLabels: o.Labels,
		LeaseDuration: &p.Durations.Lease, RenewDeadline: &p.Durations.Renew, RetryPeriod: &p.Durations.Retry,
		WebhookServer: o.Conversion.server(),
	}
	if o.ElectionKubeconfig != "" {
		if options.LeaderElectionConfig, err = clientcmd.BuildConfigFromFlags("", o.ElectionKubeconfig); err != nil {
			return err
		}
	}
	leader := redlockctrl.Config{
		Identity: p.ID, Durable: !o.Volatile, AndLease: p.Lock == byBoth, OrLease: p.Lock == byEither, Priority: o.Priority,
		MaxAPIOutage: o.MaxAPIOutage,
	}
	if o.FloorHangs {
		leader.FenceFloor = func(ctx context.Context) (uint64, error) {
			<-ctx.Done()
			return 0, ctx.Err()
		}
	}
	if p.Lock != byLease {
		leader.Redis.Addresses = p.Redis
	}
	mgr, err := leader.NewManager(cluster, options)
	if err != nil {
		return err
	}
	if err := errors.Join(mgr.Add(operatorWork{p, mgr}), mgr.AddReadyzCheck("ping", healthz.Ping), o.Conversion.addTo(ctx, mgr)); err != nil {
		return err
	}
	go func() {
		<-mgr.Elected()
		tell(event{What: "elected"})
	}()
	err = mgr.Start(ctx)
	tell(event{What: "returned"})
	return err
}

// operatorWork is the Runnable of an operator's leader.
type operatorWork struct {
	plan
	mgr *redlockctrl.Manager
}

func (w operatorWork) Warmup(context.Context) error {
	tell(event{What: "warm"})
	return nil
}

func (w operatorWork) Start(ctx context.Context) error {
	epoch, _ := election.EpochFrom(ctx)
	tell(event{What: "leading", Epoch: epoch})
	if w.Operator.Writes != "" {
		if err := errors.Join(w.sign(ctx), w.sign(ctx)); err != nil {
			return err
		}
		tell(event{What: "wrote"})
	}
	<-ctx.Done()
	tell(event{What: "cancelled"})
	time.Sleep(w.Linger)
	tell(event{What: "stopped leading"})
	return nil
}

func (w operatorWork) sign(ctx context.Context) error {
	api, err := w.mgr.FencedClient(fenced.Fence{HideStamps: true})
	if err != nil {
		return err
	}
	var cm corev1.ConfigMap
	if err := w.mgr.GetAPIReader().Get(ctx, client.ObjectKey{Namespace: w.Namespace, Name: w.Operator.Writes}, &cm); err != nil {
		return err
	}
	cm.Data = map[string]string{signature: w.ID}
	return api.Update(ctx, &cm)
}

// pod is the process of an operator.
type pod struct {
	*process
	probes, metrics string
}

func (w *world) startPod(by lockKind, opts ...func(*plan)) pod {
	w.t.Helper()
	o := &operatorPlan{Probes: reservePort(w.t), Metrics: reservePort(w.t)}
	asOperator := func(p *plan) { p.Operator = o }
	return pod{w.start(by, append([]func(*plan){asOperator}, opts...)...), o.Probes, o.Metrics}
}

func through(kubeconfig string) func(*plan) { return func(p *plan) { p.Kubeconfig = kubeconfig } }

func reservePort(t *testing.T) string {
	t.Helper()
	addr, release, err := port.Reserve()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(release)
	return addr
}

// fetch returns the body of an answer with status 200, or "".
func fetch(addr, path string) string {
	once := http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	answer, err := once.Get("http://" + addr + path)
	if err != nil {
		return ""
	}
	defer answer.Body.Close()
	body, _ := io.ReadAll(answer.Body)
	if answer.StatusCode != http.StatusOK {
		return ""
	}
	return string(body)
}

func (p pod) isReady() bool { return fetch(p.probes, "/readyz") != "" }

// awaitReady waits until p is ready and has begun to campaign.
func (p pod) awaitReady() pod {
	p.t.Helper()
	p.await("warm")
	wait.For(p.t, p.id+" is ready", p.isReady)
	return p
}

func (p pod) awaitMetric(line string) {
	p.t.Helper()
	wait.For(p.t, p.id+" serves "+line, func() bool { return strings.Contains(fetch(p.metrics, "/metrics"), "\n"+line+"\n") })
}

func (p pod) has(what string) bool {
	p.log.mu.Lock()
	defer p.log.mu.Unlock()
	return slices.ContainsFunc(p.log.entries, func(e entry) bool { return e.by == p.process && e.What == what })
}

// stopAndCount ends p, and returns how often its log has text.
func (p pod) stopAndCount(text string) int {
	p.t.Helper()
	p.terminate()
	p.awaitExit()
	return strings.Count(p.Log(), text)
}

// kubeconfigAs returns a kubeconfig whose user is changed.
func kubeconfigAs(t *testing.T, change func(*clientcmdapi.AuthInfo)) (path string) {
	t.Helper()
	config, err := clientcmd.Load(apiServer.KubeConfig)
	if err != nil {
		t.Fatal(err)
	}
	for _, user := range config.AuthInfos {
		change(user)
	}
	path = filepath.Join(t.TempDir(), "kubeconfig")
	if err := clientcmd.WriteToFile(*config, path); err != nil {
		t.Fatal(err)
	}
	return path
}

func withoutRights(user *clientcmdapi.AuthInfo) { user.Impersonate = "nobody" }

// besideLease runs test with a Kubernetes Lease, with Redis, and with more kinds, at the same time.
func besideLease(t *testing.T, d durations, test func(*testing.T, *world, lockKind), more ...lockKind) {
	t.Parallel()
	var group sync.WaitGroup
	for _, by := range append(more, byLease, byRedis) { // they mostly wait, so they share one place of -parallel
		group.Go(func() { t.Run(string(by), func(t *testing.T) { test(t, newWorld(t, 1, d), by) }) })
	}
	group.Wait()
}
