package cronjob

import (
	"slices"
	"testing"
	"time"
)

// wantOnlyLastingKeys checks the keys that Forget has left. It needs only a majority, so a late node may keep more.
func (w *world) wantOnlyLastingKeys() {
	w.t.Helper()
	var others [][]string
	for _, server := range w.servers {
		if keys := server.Keys(); !slices.Equal(keys, []string{"{/job}:fence", "{/job}:last-run", "{/job}:term"}) {
			others = append(others, keys)
		}
	}
	if len(others) > len(w.servers)/2 {
		w.t.Errorf("these keys are left: %v", others)
	}
}

func TestLastReplicaToForgetAJobRemovesWhatItHasStoredAgain(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		a, b := w.start(0, w.job(hourly, 0)), w.start(0, w.job(hourly, 0))
		w.sleepUntil(65 * time.Minute)
		w.must(a.scheduler.Forget)
		w.must(b.scheduler.Forget)
		time.Sleep(time.Second)
		w.wantRuns(time.Hour, 1)
		w.wantOnlyLastingKeys()
	})
}

func TestJobThatIsForgottenAndSetAgainIsNewOnAllReplicas(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		job := w.job(aligned(10*time.Minute), 0)
		job.Since = w.midnight
		a, b := w.start(0, job), w.start(0, job)
		w.sleepUntil(15 * time.Minute)
		w.must(a.scheduler.Forget)
		setOn(t, job, a)
		time.Sleep(time.Second)
		a.stop()
		w.sleepUntil(25 * time.Minute)
		if w.wantRuns(time.Minute, 10, 20); len(b.status(t).Runs) != 1 || w.hasLogged("error") {
			t.Errorf("the status is %+v\n%s", b.status(t), &w.log)
		}
	})
}

func TestNodeThatHasMissedForgetDoesNotBringTheJobBack(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		r := w.start(0, w.job(hourly, 0))
		w.sleepUntil(65 * time.Minute)
		w.must(r.scheduler.Suspend)
		if len(r.links) > 1 {
			r.links[0].Cut()
		}
		w.must(r.scheduler.Forget)
		r.stop()
		w.sleepUntil(70 * time.Minute)

		r = w.start(0)
		if len(r.links) > 1 {
			r.links[2].Cut() // so that each majority has the node that was away
		}
		setOn(t, w.job(hourly, 0), r)
		time.Sleep(time.Minute)
		if s := r.status(t); s.Suspended || len(s.Runs) != 0 || !s.LastSuccess.IsZero() {
			t.Errorf("the job has a past: %+v", s)
		}
		w.sleepUntil(121 * time.Minute)
		if w.wantRuns(time.Hour, 1, 2); len(r.status(t).Runs) != 1 {
			t.Errorf("the runs are %+v", r.status(t).Runs)
		}
	})
}
