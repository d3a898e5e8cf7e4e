package controllerdemo

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/go-logr/logr"

	"github.com/ndyakov/go-redlock/election"
)

const (
	jobPeriod = 300 * time.Millisecond // from one piece of work to the next
	jobEffort = 100 * time.Millisecond // how long a piece takes after its write; it cannot be interrupted
)

// job is the work of the leader. It writes periodically to a store that refuses writes of earlier terms.
type job struct {
	store  *store // nil with Redlock
	events *reporter
	log    logr.Logger
}

// NeedLeaderElection tells the manager to run the job on the leader only.
func (j *job) NeedLeaderElection() bool { return true }

// Start works until ctx ends and the current piece of work is done. Until it returns, the manager keeps the lease, so that
// nobody else begins.
func (j *job) Start(ctx context.Context) error {
	epoch, leads := election.EpochFrom(ctx)
	if !leads {
		return errors.New("the lease was lost before the work began")
	}
	j.events.report(leading, epoch, "")
	defer j.events.report(stopped, epoch, "")
	tick := time.NewTicker(jobPeriod)
	defer tick.Stop()
	for n := 1; ctx.Err() == nil; n++ {
		if err := j.piece(ctx, epoch, n); err != nil {
			return err
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
	}
	return nil
}

// piece does one piece of work. It returns an error if somebody leads under a higher epoch.
func (j *job) piece(ctx context.Context, epoch uint64, n int) error {
	value := fmt.Sprintf("%s, write %d", j.events.replica, n)
	if j.store != nil {
		err := j.store.write(ctx, epoch, value)
		if errors.Is(err, errStale) {
			j.events.report(refused, epoch, err.Error())
			return err
		}
		if err != nil {
			j.log.Info("The write failed; it is tried again", "epoch", epoch, "reason", err.Error())
			return nil
		}
	}
	j.events.report(worked, epoch, value)
	time.Sleep(jobEffort)
	return nil
}

// startReporter is a Runnable that reports that the manager has started, on the leader and on followers.
type startReporter struct{ events *reporter }

func (s startReporter) NeedLeaderElection() bool { return false }

func (s startReporter) Start(ctx context.Context) error {
	s.events.report(running, 0, "")
	<-ctx.Done()
	return nil
}

// reporter writes each event as a line of JSON.
type reporter struct {
	replica string
	mu      sync.Mutex
	out     *json.Encoder
}

func newReporter(w io.Writer, replica string) *reporter {
	return &reporter{replica: replica, out: json.NewEncoder(w)}
}

func (r *reporter) report(what string, epoch uint64, detail string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	// If nobody reads the events, the process is about to end.
	_ = r.out.Encode(event{time.Now(), r.replica, what, epoch, detail})
}
