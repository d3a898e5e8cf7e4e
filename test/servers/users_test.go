//go:build servers

package servers

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/testkit/process"
	"github.com/ndyakov/go-redlock/shards"
)

// runShard is a member of a group with one shard.
func (c *candidate) runShard(ctx context.Context) error {
	var working atomic.Uint64
	leads := working.Load
	c.leads.Store(&leads)
	return shards.Run(ctx, shards.Config{
		Manager: c.manager, Namespace: namespace, Name: c.contest.name, Identity: c.name, Shards: 1, Logger: c.log.logger(),
		LeaseDuration: c.contest.lease, RenewDeadline: c.contest.renew, RetryPeriod: c.contest.retry,
		Work: func(ctx context.Context, _ int) error {
			epoch, _ := election.EpochFrom(ctx)
			working.Store(epoch)
			defer working.Store(0)
			<-ctx.Done()
			return nil
		},
	})
}

// binary is the redlock command.
var binary string

// runCommand is redlock run. It leads for as long as the process of its command exists.
func (c *candidate) runCommand(ctx context.Context) error {
	x := c.contest
	address := x.sentinelURL
	switch client := c.nodes[0].(type) {
	case *redis.ClusterClient:
		address = "redis-cluster://" + strings.Join(client.Options().Addrs, ",")
	case *redis.Client:
		if strings.Contains(client.Options().Addr, ":") {
			address = client.Options().Addr
		}
	}
	cmd := exec.Command(binary, "run", x.name, "-n", namespace, "--redis", address, "--lease-duration", x.lease.String(),
		fmt.Sprint("--volatile=", x.config.Volatile), fmt.Sprint("--replica-acks=", x.config.ReplicaAcks),
		"--", "sh", "-c", "echo $REDLOCK_EPOCH $$; exec sleep 600")
	cmd.Stderr = writerFunc(func(text string) { c.log.logger().Info(text) })
	cmd.Stdout = writerFunc(func(text string) {
		var epoch uint64
		var pid int
		if _, err := fmt.Sscan(text, &epoch, &pid); err != nil {
			x.judge.fault("the command of %s prints %q", c.name, text)
			return
		}
		p, _ := os.FindProcess(pid)
		leads := func() uint64 {
			stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
			if zombie := strings.Contains(string(stat), ") Z "); zombie || p.Signal(syscall.Signal(0)) != nil {
				return 0
			}
			return epoch
		}
		c.leads.Store(&leads)
	})
	p, err := process.Start(cmd)
	if err != nil {
		return err
	}
	select {
	case <-p.Exited():
		return fmt.Errorf("%v: %s", p.Err(), c.log)
	case <-ctx.Done():
		err = p.Signal(syscall.SIGTERM)
		<-p.Exited()
		return err
	}
}

type writerFunc func(string)

func (f writerFunc) Write(p []byte) (int, error) { f(string(p)); return len(p), nil }
