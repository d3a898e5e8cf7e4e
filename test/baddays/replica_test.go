//go:build envtest

package baddays

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/kubelet"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/port"
	"github.com/ndyakov/go-redlock/internal/testkit/process"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// A kubelet restarts a container at once after its first exit. Then it waits, twice as long each time.
const firstBackoff, longestBackoff = 10 * time.Second, 5 * time.Minute

// Under the CPU limit a process runs for cpuQuota of each cpuPeriod.
const cpuQuota, cpuPeriod = 20 * time.Millisecond, 100 * time.Millisecond

// replica is a Pod: the operator's process, its own ways to both stores, and the kubelet that restarts it.
type replica struct {
	cell        *cell
	index       int
	setup       setup
	probeAddr   string
	metricsAddr string
	kubeconfig  string
	log         *os.File
	pid         atomic.Int64
	instances   atomic.Int32 // It counts the processes that have run in this Pod.
	hasNoNode   atomic.Bool  // No kubelet restarts the process.

	toAPI, toRedis *redistest.Proxy
	gateway        *gateway // It is behind toAPI. Both are nil in a row with an incident.
	redisAddress   *address // behind toRedis

	signals chan syscall.Signal
}

func (c *cell) newReplica(index int) *replica {
	t := c.t
	r := &replica{cell: c, index: index, setup: c.setup, signals: make(chan syscall.Signal)}
	if c.plane != nil {
		r.kubeconfig = c.plane.kubeconfig
	} else {
		r.gateway = newGateway(t, c.cluster, c.namespace)
		r.toAPI = redistest.NewProxy(t, r.gateway.server.Listener.Addr().String())
		r.kubeconfig = filepath.Join(t.TempDir(), "kubeconfig")
		r.issueToken()
	}
	r.redisAddress = newAddress(t, c.redis)
	r.toRedis = redistest.NewProxy(t, r.redisAddress.listener.Addr().String())

	r.probeAddr = c.reserveAddr()
	if c.row.variant.HasCollector {
		r.metricsAddr = c.reserveAddr()
	}

	var err error
	r.log, err = os.Create(filepath.Join(cmp.Or(*logDir, t.TempDir()), fmt.Sprintf("%s-%s-%d.log", c.namespace, c.leaseName, index)))
	must.Succeed(t, err)
	t.Cleanup(func() { _ = r.log.Close() })
	return r
}

func (c *cell) reserveAddr() string {
	addr, release, err := port.Reserve()
	must.Succeed(c.t, err)
	c.t.Cleanup(release)
	return addr
}

// issueToken puts a new token into the kubeconfig, and revokes the previous one.
func (r *replica) issueToken() {
	must.Succeed(r.cell.t, r.gateway.issueKubeconfig(r.kubeconfig, r.toAPI.Addr()))
}

func (r *replica) command() *exec.Cmd {
	if r.setup.way == asCron {
		return r.cronCommand()
	}
	cmd := exec.Command(os.Args[0], append(r.args(), r.redisArgs()...)...)
	cmd.Env = []string{operatorVariable + "=" + string(r.setup.way), "KUBECONFIG=" + r.kubeconfig}
	cmd.Stdout, cmd.Stderr = process.Lines(r.read), r.log
	return cmd
}

func (r *replica) args() []string {
	c := r.cell
	args := []string{
		"--namespace=" + c.namespace, "--lease-name=" + c.leaseName, "--lease-duration=" + c.leaseDuration.String(),
		"--probe-address=" + r.probeAddr, "--variant=" + c.row.variant.String(),
	}
	if r.metricsAddr != "" {
		args = append(args, "--metrics-address="+r.metricsAddr)
	}
	if c.row.hasCPULimit {
		args = append(args, "--busy=20")
	}
	if c.row.isInPod {
		args = append(args, "--mounts="+kubelet.MountInfo(1+r.index, int(r.instances.Load())))
	}
	return args
}

func (r *replica) redisArgs() []string {
	c, s := r.cell, r.setup
	if !s.hasRedis {
		return nil
	}
	args := []string{"--leader-elect-redis=" + r.toRedis.Addr()}
	if !s.way.hasRedlockelect() { // That package always has a Lease, which gives the name.
		args = append(args, "--leader-elect-redis-name="+electionName, fmt.Sprint("--leader-elect-redis-or-lease=", s.hasLease))
	}
	if c.row.addressTTL > 0 {
		args = append(args, "--leader-elect-redis-address-ttl="+c.scale(c.row.addressTTL).String())
	}
	if c.row.stage == traps && !s.hasLease { // Redis keeps its data here, and the first term would wait for up to 137 s.
		args = append(args, "--leader-elect-redis-volatile=false")
	}
	if s.hasShortLease {
		args = append(args, "--leader-elect-redis-lease-duration="+shortLease.String())
	}
	if s.hasShortLease || s.hasLease && c.plane != nil && c.pace != defaultPace { // No pace shortens the start of kube-apiserver.
		args = append(args, "--leader-elect-redis-max-api-outage="+maxAPIOutage.String())
	}
	return args
}

// start runs the operator until the cell ends, or until SIGTERM, which deletes a Pod. It returns when the operator has started.
func (r *replica) start() (at time.Time) {
	since := time.Now()
	ctx := r.cell.t.Context()
	r.cell.running.Go(func() {
		for backoff := time.Duration(0); ; backoff = min(max(2*backoff, firstBackoff), longestBackoff) {
			signal, err := r.runOnce(ctx)
			if err != nil {
				r.cell.t.Errorf("cannot run replica %d: %v", r.index, err)
			}
			if err != nil || signal == syscall.SIGTERM || r.hasNoNode.Load() || !sleep(ctx, r.cell.scale(backoff)) {
				return
			}
		}
	})
	return r.await(started, since)
}

// delete sends SIGTERM, and waits until the process has ended.
func (r *replica) delete() {
	since := time.Now()
	r.signal(syscall.SIGTERM)
	r.await(gone, since)
}

// await waits for a change after since, and returns its time.
func (r *replica) await(kind changeKind, since time.Time) (at time.Time) {
	r.cell.await(fmt.Sprintf("replica %d %s", r.index, kind), func() (found bool) {
		at, found = r.cell.history.find(r.index, kind, since)
		return found
	})
	return at
}

// isReady asks as a kubelet does.
func (r *replica) isReady() bool {
	kubelet := http.Client{Timeout: 10 * time.Second}
	answer, err := kubelet.Get("http://" + r.probeAddr + "/readyz")
	if err != nil {
		return false
	}
	defer answer.Body.Close()
	return answer.StatusCode == http.StatusOK
}

// signal sends a signal to the process.
func (r *replica) signal(signal syscall.Signal) {
	select {
	case r.signals <- signal:
	case <-time.After(patience):
		r.cell.t.Fatalf("replica %d has no process that could get %v", r.index, signal)
	}
}

// runOnce runs one process to its end, and returns the signal that it was sent, or 0.
func (r *replica) runOnce(ctx context.Context) (signal syscall.Signal, _ error) {
	r.instances.Add(1)
	cmd := r.command()
	p, err := process.Start(cmd)
	if err != nil {
		return 0, err
	}
	r.pid.Store(int64(p.Pid()))
	var throttling sync.WaitGroup
	if r.cell.row.hasCPULimit {
		throttling.Go(func() { _ = p.Throttle(ctx, cpuQuota, cpuPeriod) }) // until the process exits
	}

	select {
	case signal = <-r.signals:
		err = p.Signal(signal)
	case <-ctx.Done():
		p.Kill()
	case <-p.Exited():
		r.note(exited)
		if !cmd.ProcessState.Exited() { // that says nothing about the election
			err = fmt.Errorf("something else has ended the process: %w", p.Err())
		}
	}
	select {
	case <-p.Exited():
	case <-ctx.Done():
		p.Kill()
	}
	throttling.Wait()
	r.note(gone)
	return signal, err
}

// read notes what the operator reports, with the operator's own times.
func (r *replica) read(report string) {
	var at int64
	c := change{replica: r.index}
	if _, err := fmt.Sscanf(report, reportFormat, &at, &c.kind, &c.epoch, &c.object); err != nil {
		r.cell.t.Errorf("replica %d reports %q: %v", r.index, report, err)
		return
	}
	if c.kind == began && r.setup.hasRedis && c.epoch == 0 {
		r.cell.t.Errorf("replica %d leads without an epoch", r.index)
	}
	c.at = time.Unix(0, at)
	r.cell.history.add(c)
}

func (r *replica) note(kind changeKind) {
	r.cell.history.add(change{at: time.Now(), replica: r.index, kind: kind})
}

// sleep returns false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
