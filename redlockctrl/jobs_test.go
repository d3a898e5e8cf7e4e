package redlockctrl

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ndyakov/go-redlock/cronjob"
)

func TestJobsWithoutAnAddressGiveAnErrorThatNamesTheFlag(t *testing.T) {
	for name, want := range map[string]string{"": "--leader-elect-redis,", "store": "--store,"} {
		mgr, err := Config{OrLease: true, FlagName: name}.NewManager(noCluster, options())
		if err != nil {
			t.Fatal(err)
		}
		if _, err := mgr.AddJobs(cronjob.Config{}); !errors.Is(err, ErrNoRedis) || !strings.Contains(err.Error(), want) {
			t.Errorf("with the FlagName %q, AddJobs returns %v", name, err)
		}
	}
}

func TestJobsCanBeTriggeredWithoutTheAPIServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newJobWorld(t, time.Hour)
		p := w.start(Config{OrLease: true})
		p.fault.Store(apiRefuses)
		time.Sleep(5 * time.Second)
		if err := p.jobs.Trigger(t.Context(), "job"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(31 * time.Second)
		if n := len(w.runsOf(p)); n != 1 {
			t.Errorf("the trigger has %d runs", n)
		}
	})
}

// startLongRun returns a leader that is in a run of an hour.
func startLongRun(t *testing.T, c Config) (*jobWorld, *jobPod) {
	w := newJobWorld(t, 10*time.Second)
	w.runTime = time.Hour
	leader := w.start(c)
	time.Sleep(10 * time.Second)
	return w, leader
}

func TestJobsKeepTheirGracePeriodWhenAHealthyLeaderStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, leader := startLongRun(t, Config{OrLease: true})
		began := time.Now()
		leader.stop()
		if after := time.Since(began).Round(time.Second); after != 20*time.Second {
			t.Errorf("the leader stops after %v", after)
		}
	})
}
