package runs

import (
	"context"
	"errors"
	"time"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/wire"
)

// ErrRunning is the error of Forget while another process has the job's lease, or may have it.
var ErrRunning = errors.New("a run is in progress, or may be: try again when it has ended")

// forgetTimeout is how long Forget waits for a holder that runs nothing, such as another replica in Forget.
const forgetTimeout = time.Second

// Forgotten is the tombstone that Forget leaves. Deleting the record would not be enough, because replicas write back what they remember.
// With Redlock, a node that was away also keeps the record.
type Forgotten struct {
	// At is when the job was forgotten. It is later than every request to that job.
	At time.Time `json:"at"`
	// Since is the Job.Since of the forgotten job. Only Delete sets it.
	Since time.Time `json:"since,omitzero"`
}

// Forget deletes the job's last run, history and requests. The counter and the record of the lock delay stay, so fencing tokens keep
// growing. Replicas that still have the job begin it anew.
func (j *Job) Forget(ctx context.Context) error { return j.forget(ctx, false) }

// Delete is the Forget that the job's own program calls. If the job has a Since, its resource is gone, so all replicas end the job.
func (j *Job) Delete(ctx context.Context) error { return j.forget(ctx, true) }

func (j *Job) forget(ctx context.Context, isDeleted bool) error {
	for end := time.Now().Add(forgetTimeout); ; {
		r, err := j.Read(ctx)
		if err != nil {
			return err
		}
		c, err := j.ReadControl(ctx)
		if err != nil && !candidate.IsNoPermission(err) {
			return err
		}
		if r.IsEmpty() && c == (Control{}) {
			return nil
		}
		switch term, err := j.Acquire(ctx, r.Fence); {
		case err == nil:
			return j.replaceKeys(ctx, term, State{r, c}.forgotten(isDeleted, time.Now().Round(0)))
		case !candidate.IsContended(err):
			return err
		case r.Outcome == Running || time.Now().After(end) || !backoff.Sleep(ctx, backoff.Jittered(forgetTimeout/50)):
			return ErrRunning
		}
	}
}

func (s State) forgotten(isDeleted bool, now time.Time) Forgotten {
	c, r := s.Requests(), s.Shown()
	f := Forgotten{At: after(now, r.Forgotten.At, c.Suspension.ChangedAt, c.TriggeredAt, c.Stop.At)}
	switch {
	case r.IsEmpty():
		f.Since = r.Forgotten.Since
	case isDeleted:
		f.Since = r.Since
	}
	return f
}

func (j *Job) replaceKeys(ctx context.Context, t *candidate.Term, f Forgotten) error {
	defer t.Release(ctx)
	t.SetEffect(wire.DeleteHistory)
	if err := j.Write(ctx, t, LastRun{Forgotten: f}); err != nil {
		return err
	}
	keys := j.candidate.Keys
	// Control is deleted last. If this call fails halfway, the next Forget finds Control and finishes the work.
	for _, key := range []string{keys.ControlFence, keys.Control} {
		if err := t.Lock.Store(ctx, key, "", time.Millisecond); err != nil && !candidate.IsNoPermission(err) {
			return err
		}
	}
	return nil
}
