//go:build kind

package kind

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// node is the name of a node, and of its Docker container.
type node string

// run runs a command on the node, and returns its output.
func (n node) run(ctx context.Context, command ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	var complaints strings.Builder
	cmd := exec.CommandContext(ctx, "docker", append([]string{"exec", string(n)}, command...)...)
	cmd.Stderr = &complaints
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("on node %s: %q: %w: %s", n, command, err, &complaints)
	}
	return strings.TrimSpace(string(out)), nil
}

// locate returns the node and the address of a Pod.
func (p *pods) locate(ctx context.Context, name string) (on node, address string, err error) {
	pod, err := p.kube.CoreV1().Pods(p.namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return "", "", err
	}
	return node(pod.Spec.NodeName), pod.Status.PodIP, nil
}

// process returns the node of a Pod, and the ID there of the process that takes part in the election.
func (p *pods) process(ctx context.Context, name string) (on node, pid string, err error) {
	if on, _, err = p.locate(ctx, name); err != nil {
		return "", "", err
	}
	pid, err = on.run(ctx, "pgrep", "--oldest", "--full", "--", "--identity="+name+"( |$)")
	return on, pid, err
}

// kill kills the process. Deleting the Pod without a grace period would still send SIGTERM first. The node takes the times, since
// docker exec needs a good part of what is measured.
func (p *pods) kill(ctx context.Context, name string) (time.Time, error) {
	on, pid, err := p.process(ctx, name)
	if err != nil {
		return time.Time{}, err
	}
	out, err := on.run(ctx, "bash", "-ec", `before=${EPOCHREALTIME/./}; kill -KILL "$0"; echo "$before ${EPOCHREALTIME/./}"`, pid)
	if err != nil {
		return time.Time{}, err
	}
	var before, after int64
	if _, err := fmt.Sscan(out, &before, &after); err != nil {
		return time.Time{}, fmt.Errorf("the times of the kill, %q: %w", out, err)
	}
	p.lines.kill(name, time.UnixMicro(after))
	return time.UnixMicro(before), nil
}

// isolate drops the Pod's traffic to Redis, like a NetworkPolicy in a network that enforces it.
func (p *pods) isolate(ctx context.Context, name string) (heal func() error, err error) {
	on, address, err := p.locate(ctx, name)
	if err != nil {
		return nil, err
	}
	filter := func(ctx context.Context, action string) error {
		_, err := on.run(ctx, "iptables", action, "FORWARD", "-s", address, "-p", "tcp", "--dport", "6379", "-j", "DROP")
		return err
	}
	return func() error { return filter(context.Background(), "-D") }, filter(ctx, "-I")
}
