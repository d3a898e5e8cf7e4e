package redlockgocron

import (
	"context"
	"errors"
	"log"
	"log/slog"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-co-op/gocron/v2"
	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

func locker(t *testing.T, m *redlock.Manager, change ...func(*LockerConfig)) *Locker {
	t.Helper()
	cfg := LockerConfig{Manager: m, Namespace: "ns"}
	for _, c := range change {
		c(&cfg)
	}
	l, err := NewLocker(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// The clocks of the schedulers differ, and the job is shorter than the difference.
func TestLockerRunsAJobOncePerTick(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, client := bubble.Redis(t)
		const every, skew = 5 * time.Second, 100 * time.Millisecond
		var runs atomic.Int32
		var last atomic.Uint64
		var stops []func()
		for i := range 4 {
			l := locker(t, manager(t, client()))
			stops = append(stops, schedule(t, every, every+time.Duration(i)*skew, "job", l.Task("job", func(_ context.Context, fence uint64) error {
				runs.Add(1)
				if before := last.Swap(fence); fence <= before {
					t.Errorf("fencing token %d after %d", fence, before)
				}
				return nil
			}), gocron.WithDistributedLocker(l)))
		}
		const ticks = 20
		time.Sleep(ticks*every + every/2)
		if n := runs.Load(); n != ticks {
			t.Errorf("%d runs in %d ticks", n, ticks)
		}
		for _, stop := range stops {
			stop()
		}
	})
}

func TestLockerRenewsAndReportsTheLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, client := bubble.Redis(t)
		l := locker(t, manager(t, client()), func(cfg *LockerConfig) { cfg.MinHold = time.Hour })
		lock, err := l.Lock(t.Context(), "job")
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Minute) // ten times the expiry
		if _, err := l.Lock(t.Context(), "job"); !errors.Is(err, redlock.ErrNotAcquired) {
			t.Errorf("a second run at a time: %v", err)
		}
		err = l.Task("job", func(ctx context.Context, _ uint64) error {
			if !server.Del("{ns/job}:lease") {
				t.Error("the lease is not where it should be")
			}
			<-ctx.Done()
			return context.Cause(ctx)
		})(t.Context())
		if !errors.Is(err, redlock.ErrLockLost) {
			t.Errorf("the cause for the task is %v", err)
		}
		begun := time.Now()
		if err := lock.Unlock(t.Context()); !errors.Is(err, redlock.ErrLockLost) || time.Since(begun) > time.Second {
			t.Errorf("Unlock of a lost lease took %v: %v", time.Since(begun), err)
		}
	})
}

// A scheduler that is stopped right after a run keeps the others from running the job again. In real time: gocron does not sleep while
// it waits for jobs in a shutdown, so that virtual time would stand still.
func TestLockerKeepsTheLeaseForMinHoldInAShutdown(t *testing.T) {
	addr := redistest.Start(t).Addr()
	client := func() *redis.Client {
		c := redis.NewClient(&redis.Options{Addr: addr})
		t.Cleanup(func() { _ = c.Close() })
		return c
	}
	l, other := locker(t, manager(t, client())), locker(t, manager(t, client()))
	ran := make(chan time.Time, 1)
	before := time.Now()
	stop := schedule(t, time.Hour, 100*time.Millisecond, "job", l.Task("job", func(context.Context, uint64) error {
		ran <- time.Now()
		return nil
	}), gocron.WithDistributedLocker(l))
	<-ran
	stopped := make(chan struct{})
	go func() { stop(); close(stopped) }()
	for deadline := time.Now().Add(wait.Timeout); ; time.Sleep(10 * time.Millisecond) {
		lock, err := other.Lock(t.Context(), "job")
		if err == nil {
			if took := time.Since(before); took < 500*time.Millisecond {
				t.Errorf("another scheduler has the lease after %v, within MinHold", took)
			}
			err = lock.Unlock(t.Context())
		}
		if err == nil {
			break
		}
		if !errors.Is(err, redlock.ErrNotAcquired) || time.Now().After(deadline) {
			t.Fatal(err)
		}
	}
	<-stopped
}

// Redis has lost its counter, and the database knows better.
func TestLockerExceedsItsFloor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, client := bubble.Redis(t)
		broken := errors.New("the database is away")
		l := locker(t, manager(t, client()), func(cfg *LockerConfig) {
			cfg.FenceFloor = func(_ context.Context, job string) (uint64, error) {
				if job != "job" {
					return 0, broken
				}
				return 41, nil
			}
		})
		if _, err := l.Lock(t.Context(), "another"); !errors.Is(err, broken) {
			t.Errorf("without a floor: %v", err)
		}
		lock, err := l.Lock(t.Context(), "job")
		if err != nil {
			t.Fatal(err)
		}
		err = l.Task("job", func(_ context.Context, fence uint64) error {
			if fence != 42 {
				t.Errorf("fencing token %d, want 42", fence)
			}
			return nil
		})(t.Context())
		if err := errors.Join(err, lock.Unlock(t.Context())); err != nil {
			t.Error(err)
		}
	})
}

// The end of a run whose lease was lost leaves the next run, which has begun meanwhile, its lease.
func TestLockerKeepsTheLeaseOfASuccessor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, client := bubble.Redis(t)
		l := locker(t, manager(t, client()))
		first, err := l.Lock(t.Context(), "job")
		if err != nil {
			t.Fatal(err)
		}
		server.Del("{ns/job}:lease")
		second, err := l.Lock(t.Context(), "job")
		if err != nil {
			t.Fatal(err)
		}
		if err := first.Unlock(t.Context()); !errors.Is(err, redlock.ErrLockLost) {
			t.Errorf("Unlock of the first: %v", err)
		}
		err = l.Task("job", func(_ context.Context, fence uint64) error {
			if fence != 2 {
				t.Errorf("fencing token %d, want 2", fence)
			}
			return nil
		})(t.Context())
		if err := errors.Join(err, second.Unlock(t.Context())); err != nil {
			t.Error(err)
		}
		if err := l.Task("job", nil)(t.Context()); err == nil || !strings.Contains(err.Error(), `"job"`) {
			t.Errorf("a task without a lease: %v", err)
		}
	})
}

func TestNewLockerReportsBadConfig(t *testing.T) {
	m := new(redlock.Manager)
	for want, cfg := range map[string]LockerConfig{
		"Manager is nil": {},
		"Expiry is -1s":  {Manager: m, Expiry: -time.Second},
		"Expiry is 30ns": {Manager: m, Expiry: 30},
		"MinHold is -1s": {Manager: m, MinHold: -time.Second},
	} {
		if _, err := NewLocker(cfg); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the error is %v, want %q in it", err, want)
		}
	}
}

// gocron logs no errors of jobs, so this mistake would stay unnoticed.
func TestJobWithAnotherNameIsLogged(t *testing.T) {
	var logged strings.Builder
	before := slog.Default()
	slog.SetDefault(slog.New(slog.NewTextHandler(&logged, nil)))
	defer func() {
		slog.SetDefault(before)
		log.SetOutput(os.Stderr) // SetDefault has changed it too
	}()
	err := new(Locker).Task("job", func(context.Context, uint64) error { panic("it runs without a lease") })(t.Context())
	if err == nil || !strings.Contains(logged.String(), `job=job`) || !strings.Contains(logged.String(), "gocron.WithName") {
		t.Errorf("the error is %v, and the log %q", err, logged.String())
	}
}
