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
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/cronjob"
	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/testkit/leftover"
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
		LeaseDuration: c.contest.lease, RenewDeadline: c.contest.renew, RetryPeriod: c.contest.retry, QuorumFencing: true,
		Work: func(ctx context.Context, _ int) error {
			epoch, _ := election.EpochFrom(ctx)
			working.Store(epoch)
			defer working.Store(0)
			<-ctx.Done()
			c.stopWork(epoch)
			return nil
		},
	})
}

// runJob is a replica of a job whose run never ends by itself, so that a run is a term. Another replica takes it over.
func (c *candidate) runJob(ctx context.Context) error {
	var working atomic.Uint64
	leads := working.Load
	c.leads.Store(&leads)
	s, err := cronjob.New(cronjob.Config{
		Manager: c.manager, Namespace: namespace, Identity: c.name, Logger: c.log.logger(),
		LeaseDuration: c.contest.lease, TerminationGracePeriod: time.Millisecond,
	}, cronjob.Job{
		Name: c.contest.name, Schedule: cronjob.Every(100 * time.Millisecond), BackoffLimit: 100,
		Run: func(ctx context.Context, _ time.Time, fence uint64) error {
			working.Store(fence)
			defer working.Store(0)
			<-ctx.Done()
			c.stopWork(fence)
			return ctx.Err()
		},
	})
	if err != nil {
		return err
	}
	return s.Run(ctx)
}

// commandPath is the redlock command.
var commandPath string

// redisFlag returns the address of Redis for the command.
func (c *candidate) redisFlag() string {
	if c.address != "" {
		return c.address
	}
	switch client := c.nodes[0].(type) {
	case *redis.ClusterClient:
		return "redis-cluster://" + strings.Join(client.Options().Addrs, ",")
	case *redis.Client:
		if strings.Contains(client.Options().Addr, ":") {
			return client.Options().Addr
		}
	}
	return c.contest.sentinelURL
}

// checkCommand checks what the faults have left in the process of redlock run, if there is one.
func (c *candidate) checkCommand() {
	leftover.Check(c.contest.t, fmt.Sprintf("%v: %s", c.contest, c.name), time.Now(), leftover.OneElection, func() leftover.Usage {
		return leftover.OfProcess(int(c.commandPid.Load()))
	})
}

// runCommand is redlock run. It leads for as long as the process of its command exists.
func (c *candidate) runCommand(ctx context.Context) error {
	x := c.contest
	cmd := exec.Command(commandPath, "run", x.name, "-n", namespace, "--redis", c.redisFlag(), "--lease-duration", x.lease.String(),
		fmt.Sprint("--volatile=", x.config.Volatile), fmt.Sprint("--replica-acks=", x.config.ReplicaAcks),
		fmt.Sprint("--address-ttl=", x.config.AddressTTL),
		"--", "sh", "-c", "echo $REDLOCK_EPOCH $$; exec sleep 600")
	cmd.Stderr = process.Lines(func(line string) { c.log.logger().Info(line) })
	cmd.Stdout = process.Lines(func(text string) {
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
	c.commandPid.Store(int64(p.Pid()))
	defer c.commandPid.Store(0)
	select {
	case <-p.Exited():
		return fmt.Errorf("%v: %s", p.Err(), c.log)
	case <-ctx.Done():
		err = p.Signal(syscall.SIGTERM)
		<-p.Exited()
		return err
	}
}
