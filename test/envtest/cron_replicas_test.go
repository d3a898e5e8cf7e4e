//go:build envtest

package envtest

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/cronjob"
	"github.com/ndyakov/go-redlock/internal/testkit/command"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

const (
	cronExample  = "../../examples/cron"
	cronPassword = "of-the-cron-test"
)

// cronCluster is examples/cron, installed from its manifests, with a Redis and the replicas that have been started so far.
type cronCluster struct {
	t                  *testing.T
	api                client.Client
	namespace          string
	binary, kubeconfig string
	pod                corev1.PodSpec // of the Deployment
	redis              *redistest.Server
	admin              *cronjob.Scheduler // has no jobs, like the command
	replicas           []*cronReplica
}

func newCronCluster(t *testing.T) *cronCluster {
	t.Helper()
	c := &cronCluster{t: t}
	c.redis = redistest.Start(t, redistest.WithArgs("--requirepass", cronPassword))
	binary, err := command.BuildProgram(t.TempDir(), "examples/cron", "-race")
	must.Succeed(c.t, err)
	c.binary = binary
	c.api, c.namespace = newNamespace(t)
	for _, obj := range slices.Concat(c.read("deploy/crd.yaml"), c.read("deploy/rbac.yaml")) {
		must.Succeed(c.t, client.IgnoreAlreadyExists(c.api.Create(t.Context(), obj)))
	}
	wait.For(t, "the API server accepts the sample", func() bool {
		return c.api.Create(t.Context(), c.sample(), client.DryRunAll) == nil
	})
	t.Cleanup(func() { // the replicas of a later test would run these Tasks too
		must.Succeed(c.t, c.api.DeleteAllOf(context.Background(), c.sample(), client.InNamespace(c.namespace)))
	})
	account := c.deploy()
	c.kubeconfig = kubeconfigAs(t, func(user *clientcmdapi.AuthInfo) { user.Impersonate = account })

	conn, err := connect.To("redis://:" + cronPassword + "@" + c.redis.Addr())
	must.Succeed(c.t, err)
	t.Cleanup(func() { _ = conn.Close() })
	c.admin, err = cronjob.New(cronjob.Config{Manager: conn.Manager, Namespace: "tasks"})
	must.Succeed(c.t, err)
	return c
}

func (c *cronCluster) read(file string) manifests {
	c.t.Helper()
	data, err := os.ReadFile(filepath.Join(cronExample, file))
	must.Succeed(c.t, err)
	return decode(c.t, data)
}

// cronReplica is a process of the example.
type cronReplica struct {
	*child
	c       *cronCluster
	metrics string    // an address
	killed  time.Time // zero unless it got SIGKILL
}

// startBehindProxy starts a replica that reaches the API server through a proxy.
func (c *cronCluster) startBehindProxy() (*cronReplica, *redistest.Proxy) {
	c.t.Helper()
	proxy, path := apiServer.Proxy(c.t, c.kubeconfig)
	return c.startWith(path), proxy
}

// start starts a replica, and waits until it reconciles.
func (c *cronCluster) start() *cronReplica { return c.startWith(c.kubeconfig) }

func (c *cronCluster) startWith(kubeconfig string) *cronReplica {
	c.t.Helper()
	r := &cronReplica{c: c, metrics: reservePort(c.t)}
	probes := reservePort(c.t)
	args := c.argsWith(map[string]string{
		"--redis":                     c.redis.Addr(),
		"--health-probe-bind-address": probes,
		"--metrics-bind-address":      r.metrics,
	})
	cmd := exec.Command(c.binary, append(args, shortLease, "--kubeconfig", kubeconfig)...)
	cmd.Env = append(os.Environ(), c.pod.Containers[0].Env[0].Name+"="+cronPassword)
	r.child = startChild(c.t, "a replica", cmd)
	c.replicas = append(c.replicas, r)
	wait.For(c.t, "a replica is alive, and reconciles", func() bool {
		if r.HasExited() {
			c.t.Fatalf("replica %d has ended: %v", r.Pid(), r.Err())
		}
		isAlive := fetch(probes, c.pod.Containers[0].LivenessProbe.HTTPGet.Path) != "" && fetch(probes, "/healthz/jobs") != ""
		return isAlive && strings.Contains(r.Log(), "Starting workers")
	})
	return r
}

// awaitJob waits until the replica's Scheduler has a job, which its metrics tell without Redis.
func (r *cronReplica) awaitJob(job string) {
	r.c.t.Helper()
	wait.For(r.c.t, "a replica has the job "+job, func() bool { return strings.Contains(fetch(r.metrics, "/metrics"), job) })
}

func (r *cronReplica) kill() {
	r.Kill()
	r.killed = time.Now()
}

// terminate sends SIGTERM, and waits for a clean exit.
func (r *cronReplica) terminate() {
	r.c.t.Helper()
	must.Succeed(r.c.t, r.Signal(syscall.SIGTERM))
	wait.For(r.c.t, "a replica exits", r.HasExited)
	must.Succeed(r.c.t, r.Err())
}

func (c *cronCluster) alive() []*cronReplica {
	return slices.DeleteFunc(slices.Clone(c.replicas), (*cronReplica).HasExited)
}

// cronLine is a line of a replica's log.
type cronLine struct {
	Time, Tick           time.Time
	Level, Msg, Job, Err string
	Fence                uint64
}

func (r *cronReplica) lines() (all []cronLine) {
	for text := range strings.Lines(r.Log()) {
		var line cronLine
		if json.Unmarshal([]byte(text), &line) == nil { // the last one may be incomplete
			all = append(all, line)
		}
	}
	return all
}

// cronRun is a run as its own process has logged it, whatever Redis says.
type cronRun struct {
	by               *cronReplica
	fence            uint64
	tick, begin, end time.Time // end is zero unless the work is done
	cutShort         time.Time // when its context has ended it, or zero
	cause            string
}

func (r cronRun) String() string {
	const clock = "15:04:05.000"
	return fmt.Sprintf("{tick %s, fence %d, on %d from %s to %s}", r.tick.Format(clock), r.fence, r.by.Pid(), r.begin.Format(clock), r.end.Format(clock))
}

// runsOf returns the runs of a job on all replicas, in the order in which they began.
func (c *cronCluster) runsOf(job string) (runs []cronRun) {
	for _, r := range c.replicas {
		for _, line := range r.lines() {
			isOfLine := func(run cronRun) bool { return run.by == r && run.fence == line.Fence }
			switch {
			case line.Job == job && line.Msg == "Work begins":
				runs = append(runs, cronRun{by: r, fence: line.Fence, tick: line.Tick, begin: line.Time})
			case line.Job == job && line.Msg == "Work is done":
				runs[slices.IndexFunc(runs, isOfLine)].end = line.Time
			case line.Job == job && line.Msg == "Work is cut short":
				run := &runs[slices.IndexFunc(runs, isOfLine)]
				run.cutShort, run.cause = line.Time, line.Err
			}
		}
	}
	slices.SortFunc(runs, func(a, b cronRun) int { return a.begin.Compare(b.begin) })
	return runs
}
