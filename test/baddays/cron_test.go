//go:build envtest

package baddays

import (
	"encoding/json"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/ndyakov/go-redlock/internal/testkit/command"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/process"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

const (
	cronGroup = "/apis/cron.example.com/v1"

	// Both Tasks tick from the start. The test suspends the second one when it creates the new objects.
	steadyTask, suspendedTask = "steady", "suspended"
	tickPeriod                = time.Second

	// cronAftermath exceeds the 30 s for which a replica that cannot work leaves a run to the others.
	cronAftermath = 45 * time.Second
)

// installCron builds examples/cron, and gives each cluster its resource.
func (run run) installCron(t *testing.T) (binary string) {
	clusters := []*rest.Config{run.server.Config}
	for _, plane := range run.planes {
		clusters = append(clusters, plane.Config)
	}
	for _, cluster := range clusters {
		_, err := envtest.InstallCRDs(cluster, envtest.CRDInstallOptions{Paths: []string{"../../examples/cron/deploy/crd.yaml"}, MaxTime: patience})
		must.Succeed(t, err)
	}
	binary, err := command.BuildProgram(t.TempDir(), "examples/cron")
	must.Succeed(t, err)
	return binary
}

func (r *replica) cronCommand() *exec.Cmd {
	cmd := exec.Command(r.cell.cronBinary, "--redis="+r.toRedis.Addr(), "--lease-duration="+r.cell.scale(30*time.Second).String())
	cmd.Env = []string{"KUBECONFIG=" + r.kubeconfig}
	cmd.Stderr = io.MultiWriter(r.log, process.Lines(r.readCronLog))
	return cmd
}

func (r *replica) readCronLog(text string) {
	var line struct {
		Time     time.Time
		Msg, Job string
	}
	_ = json.Unmarshal([]byte(text), &line) // client-go's lines are not JSON, and report nothing.
	switch line.Msg {
	case "Starting workers":
		r.note(started)
	case "Work begins":
		_, task, _ := strings.Cut(line.Job, ".")
		r.cell.history.add(change{at: line.Time, replica: r.index, kind: ticked, object: task})
	}
}

func twoCronReplicas(c *cell) {
	for _, task := range []string{steadyTask, suspendedTask} {
		c.createTask(task, "@every "+tickPeriod.String())
	}
	c.install()
	c.await("both Tasks tick", func() bool {
		return len(c.ticks(steadyTask, time.Time{})) > 0 && len(c.ticks(suspendedTask, time.Time{})) > 0
	})
	c.settle()
}

// cronDay is day for Tasks. One replica is enough to reconcile a Task, so the ticks show whether the other one has an old spec.
func (c *cell) cronDay(from, end time.Time) cost {
	c.suspendTask()
	for i := range objectsOfADay {
		c.createTask(fmt.Sprint("new-", i), "@yearly")
	}
	took := never
	if wait.Until(time.Until(end.Add(c.scale(longestRecovery))), c.allTasksHaveAStatus) {
		took = time.Since(end)
	}
	c.passSince(end, cronAftermath)

	total := c.costSince(from)
	total.noWork, total.newObject, total.suspension = 0, took, c.suspensionTime(end)
	if total.suspension > 0 || c.plane != nil {
		total.remark = "a suspension: " + formatDuration(total.suspension)
	}
	if cutOff := c.worker().index; c.history.state()[cutOff].isCutOff {
		ticks := c.ticks(steadyTask, end.Add(noticeTime))
		for _, tick := range ticks {
			if tick.replica == cutOff {
				total.blindTicks++
			}
		}
		total.remark = fmt.Sprintf("it takes %d of %d ticks; a suspension: %s", total.blindTicks, len(ticks), formatDuration(total.suspension))
	}
	return total
}

// suspensionTime returns the time from since until the last tick of the suspended Task, and never if that Task still ticks.
func (c *cell) suspensionTime(since time.Time) time.Duration {
	ticks := c.ticks(suspendedTask, since)
	if len(ticks) == 0 {
		return 0
	}
	last := ticks[len(ticks)-1].at
	if time.Since(last) < 3*tickPeriod {
		return never
	}
	return last.Sub(since)
}

func (c *cell) ticks(task string, since time.Time) (ticks []change) {
	for _, change := range c.history.all() {
		if change.kind == ticked && change.object == task && change.at.After(since) {
			ticks = append(ticks, change)
		}
	}
	return ticks
}

// The type Task belongs to a main package, so these requests use JSON. They retry, because a server that starts serves Tasks late.

func tasksPath(namespace string) string { return cronGroup + "/namespaces/" + namespace + "/tasks" }

func (c *cell) createTask(name, schedule string) {
	task := fmt.Appendf(nil, `{"apiVersion": "cron.example.com/v1", "kind": "Task", "metadata": {"name": %q}, "spec": {"schedule": %q}}`, name, schedule)
	wait.ForSuccess(c.t, "the Task "+name+" is created", func() error {
		request := c.api.CoreV1().RESTClient().Post().AbsPath(tasksPath(c.namespace)).Body(task)
		return client.IgnoreAlreadyExists(request.MaxRetries(0).Timeout(patience).Do(c.t.Context()).Error())
	})
}

func (c *cell) suspendTask() {
	wait.ForSuccess(c.t, "a Task is suspended", func() error {
		request := c.api.CoreV1().RESTClient().Patch(types.MergePatchType).AbsPath(tasksPath(c.namespace), suspendedTask)
		return request.Body([]byte(`{"spec": {"suspend": true}}`)).MaxRetries(0).Timeout(patience).Do(c.t.Context()).Error()
	})
}

func (c *cell) allTasksHaveAStatus() bool {
	time.Sleep(50 * time.Millisecond) // A list at each poll would load the server.
	var list struct {
		Items []struct {
			Metadata metav1.ObjectMeta
			Status   struct{ ObservedGeneration int64 }
		}
	}
	text, err := c.api.CoreV1().RESTClient().Get().AbsPath(tasksPath(c.namespace)).MaxRetries(0).Timeout(patience).DoRaw(c.t.Context())
	if err != nil || json.Unmarshal(text, &list) != nil {
		return false
	}
	for _, task := range list.Items {
		if task.Status.ObservedGeneration != task.Metadata.Generation {
			return false
		}
	}
	return true
}
