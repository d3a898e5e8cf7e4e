package kubeapi

import (
	"errors"
	"testing"
	"time"
)

func TestHealthyLeaderSendsNoProbesAndFewChecks(t *testing.T) {
	inProcess(t, defaults, func(t *testing.T, p *process) {
		p.suffer(only(500, isForPods), time.Hour)
		for range 600 {
			p.request(p.work, create)
			time.Sleep(time.Second / 10)
		}
		if probes, renewals := p.count("GET /lease")+p.count("GET /livez"), p.count("PUT /lease"); probes != 0 || renewals > 61 {
			t.Errorf("%d probes and %d renewals in a minute", probes, renewals)
		}
	})
}

func TestRestoreEndsOnlyAProcessThatHasWatched(t *testing.T) {
	inProcess(t, defaults, func(t *testing.T, p *process) {
		p.lease.isLost.Store(true)
		if p.election.RecordRestore(); p.election.Err() != nil {
			t.Errorf("without a cache the error is %v", p.election.Err())
		}
		p.request(t.Context(), watch)
		p.election.RecordRestore()
		if time.Sleep(time.Second); len(p.ended) == 0 || !errors.Is(<-p.ended, ErrRestored) {
			t.Error("Run has not returned ErrRestored")
		}
	})
}

func TestRevokedTokenOrNewCAEndsOnlyALeader(t *testing.T) {
	for failure, want := range map[int]error{401: ErrUnauthorized, newCA: ErrUnknownCA} {
		inProcess(t, defaults, func(t *testing.T, p *process) {
			p.lease.isLost.Store(true)
			p.suffer(always(failure), time.Hour)
			if time.Sleep(time.Minute); len(p.ended) != 0 {
				t.Fatalf("a follower ends with %v", <-p.ended)
			}
			p.lease.isLost.Store(false)
			if time.Sleep(defaults.retry); len(p.ended) == 0 || !errors.Is(<-p.ended, want) {
				t.Errorf("Run has not returned %q", want)
			}
		})
	}
}
