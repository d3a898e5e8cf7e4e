package kubeapi

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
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

func TestLogNamesTheStatus429AtOnceAndOnlyOnce(t *testing.T) {
	for _, c := range []struct {
		status       int
		retryAfter   string
		hasTransport bool
		lines        int32
	}{
		{429, "1", true, 1},
		{429, "32", true, 1},
		{429, "32", false, 1},
		{503, "32", true, 0},
		{503, "", false, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			cluster := serve(t, func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Retry-After", c.retryAfter)
				w.WriteHeader(c.status)
			})
			if c.hasTransport {
				Install(cluster, true, logr.Discard().Info)
			}
			var lines atomic.Int32
			read := leaseReader(cluster)
			e := newLeaseElection(nil, read)
			e.cfg.Log = funcr.New(func(_, line string) {
				if strings.Contains(line, "429 Too Many Requests") {
					lines.Add(1)
				}
			}, funcr.Options{}).Info
			for _, lasts := range []time.Duration{time.Second, 15 * time.Second} {
				ctx, cancel := context.WithTimeout(t.Context(), lasts)
				_ = e.Do(ctx, Write, read)
				if cancel(); lines.Load() != c.lines {
					t.Errorf("%+v: %d lines after a call of %v", c, lines.Load(), lasts)
				}
			}
		})
	}
}
