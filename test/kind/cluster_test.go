//go:build kind && kubelet

package kind

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os/exec"
	"time"

	autoscalingv1 "k8s.io/api/autoscaling/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

var redlockBinary = flag.String("redlock", "", "`file` with the command redlock, built for the nodes")

const redisPod = "redis-0"

// scaler is the client of Deployments or of StatefulSets.
type scaler interface {
	UpdateScale(ctx context.Context, name string, scale *autoscalingv1.Scale, opts metav1.UpdateOptions) (*autoscalingv1.Scale, error)
}

func scale(ctx context.Context, api scaler, name string, replicas int32) error {
	to := &autoscalingv1.Scale{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: autoscalingv1.ScaleSpec{Replicas: replicas}}
	_, err := api.UpdateScale(ctx, name, to, metav1.UpdateOptions{})
	return err
}

// started returns when the runtime created the process of a Pod, which is before it has set the container up and run the binary.
// The Pod's status has only whole seconds.
func (p *pods) started(ctx context.Context, name string) (time.Time, error) {
	on, pid, err := p.process(ctx, name)
	if err != nil {
		return time.Time{}, err
	}
	const script = `read -ra stat <"/proc/$0/stat"; read -r up _ </proc/uptime; echo "${EPOCHREALTIME/./} ${up/./} ${stat[21]}"`
	out, err := on.run(ctx, "bash", "-ec", script, pid)
	if err != nil {
		return time.Time{}, err
	}
	const tick = 10 * time.Millisecond
	var now, ticksNow, ticksAtStart int64
	if _, err := fmt.Sscan(out, &now, &ticksNow, &ticksAtStart); err != nil {
		return time.Time{}, fmt.Errorf("the start of the process, %q: %w", out, err)
	}
	return time.UnixMicro(now).Add(-time.Duration(ticksNow-ticksAtStart) * tick), nil
}

// reasons returns why the terms have ended, by epoch, according to redlock history. It runs on the node of Redis, whose traffic no
// NetworkPolicy stops.
func (p *pods) reasons(ctx context.Context) (map[uint64]string, error) {
	on, address, err := p.locate(ctx, redisPod)
	if err != nil {
		return nil, err
	}
	const installed = "/usr/local/bin/redlock"
	if out, err := exec.CommandContext(ctx, "docker", "cp", *redlockBinary, string(on)+":"+installed).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("copying redlock to %s: %w: %s", on, err, out)
	}
	out, err := on.run(ctx, "env", "REDLOCK_PASSWORD=change-me", installed, "history", p.deployment,
		"--namespace="+p.namespace, "--redis="+address+":6379", "--user=elector", "--timeout=5s", "--output=json")
	if err != nil {
		return nil, err
	}
	var terms []struct {
		Epoch  uint64
		Reason string
	}
	if err := json.Unmarshal([]byte(out), &terms); err != nil {
		return nil, fmt.Errorf("the history %q: %w", out, err)
	}
	reasons := make(map[uint64]string)
	for _, t := range terms {
		reasons[t.Epoch] = t.Reason
	}
	return reasons, nil
}

// withoutAPIServer stops the API server for the given time, and returns when it is ready again.
func (p *pods) withoutAPIServer(ctx context.Context, outage time.Duration) error {
	nodes, err := p.kube.CoreV1().Nodes().List(ctx, metav1.ListOptions{LabelSelector: "node-role.kubernetes.io/control-plane"})
	if err != nil {
		return err
	}
	if len(nodes.Items) != 1 {
		return fmt.Errorf("the control plane has %d nodes, and the test needs one", len(nodes.Items))
	}
	on := node(nodes.Items[0].Name)

	// Logs come through the API server. The nodes keep them, so nothing is missed.
	p.stopReading()
	defer p.startReading()

	// The kubelet would restart an API server that is only killed.
	const manifest, aside = "/etc/kubernetes/manifests/kube-apiserver.yaml", "/etc/kubernetes/kube-apiserver.yaml"
	if _, err := on.run(ctx, "mv", manifest, aside); err != nil {
		return err
	}
	err = until(ctx, "the API server is stopped", func() bool { return !p.answers(ctx, "/livez") })
	if err == nil {
		err = sleep(ctx, outage)
	}
	if err == nil && p.answers(ctx, "/livez") {
		err = errors.New("the API server answers during its outage")
	}
	if _, restoring := on.run(context.WithoutCancel(ctx), "mv", aside, manifest); err != nil || restoring != nil {
		return errors.Join(err, restoring)
	}
	return until(ctx, "the API server is ready", func() bool { return p.answers(ctx, "/readyz") })
}

func (p *pods) answers(ctx context.Context, path string) bool {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	return p.kube.Discovery().RESTClient().Get().AbsPath(path).Do(ctx).Error() == nil
}
