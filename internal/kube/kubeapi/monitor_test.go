package kubeapi

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/client-go/rest"
)

// checks calls Check as an election does, ten times. It returns a dot for each pass, and an x for each failure.
func (p *process) checks() (results string) {
	for range 10 {
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		if p.Check(ctx) == nil {
			results += "."
		} else {
			results += "x"
		}
		<-ctx.Done()
		cancel()
	}
	return results
}

func TestCheckFailsOnlyWhileRequestsWould(t *testing.T) {
	isLivez := func(r *http.Request) bool { return r.URL.Path == "/livez" }
	for name, c := range map[string]struct {
		fault                   fault
		withWatch, withoutWatch string
	}{
		"the server refuses":  {always(refused), ".xxxxx....", ".xxxxx...."},
		"the server hangs":    {always(hangs), "...xxx....", ".xxxxx...."},
		"the server has 429s": {always(429), "..........", ".........."},
		"only /livez fails":   {only(500, isLivez), "..........", ".........."},
		"all requests fail":   {always(500), ".xxxxx....", ".xxxxx...."},
	} {
		for hasWatch, want := range map[bool]string{true: c.withWatch, false: c.withoutWatch} {
			inProcess(t, noElection, func(t *testing.T, p *process) {
				if hasWatch {
					p.openWatch(t)
				}
				p.suffer(c.fault, 11*time.Second)
				if got := p.checks(); got != want {
					t.Errorf("%s, with a watch %t: got %s, want %s", name, hasWatch, got, want)
				}
				time.Sleep(maxPatience)
			})
		}
	}
}

func TestSlowServerPassesTheCheck(t *testing.T) {
	for _, hasWatch := range []bool{true, false} {
		inAllSetups(t, func(t *testing.T, p *process) {
			if hasWatch {
				p.openWatch(t)
			}
			p.locked(func() { p.latency = 5 * time.Second })
			if got := p.checks() + p.checks() + p.checks(); strings.Count(got, "x") > 2 {
				t.Errorf("with a watch %t: got %s", hasWatch, got)
			}
			time.Sleep(maxPatience)
		})
	}
}

func TestCheckNamesAnInvalidAddress(t *testing.T) {
	err := Install(&rest.Config{Host: "no host"}, true, logr.Discard().Info).Check(t.Context())
	if err == nil || !strings.Contains(err.Error(), "no host") {
		t.Errorf("Check returns %v", err)
	}
}

func TestCheckNoticesALostEtcdThoughSomeRequestsAreServed(t *testing.T) {
	served := []string{
		watch, "GET https://api/version", "GET https://api/apis/apps/v1", "POST https://api/apis/authentication.k8s.io/v1/tokenreviews",
		"GET https://api/apis/metrics.k8s.io/v1beta1/pods", "GET https://api/apis/packages.operators.coreos.com/v1/packagemanifests",
	}
	needsEtcd := func(r *http.Request) bool { return !slices.Contains(served, r.Method+" "+r.URL.String()) }
	inAllSetups(t, func(t *testing.T, p *process) {
		p.openWatch(t)
		p.suffer(only(hangs, needsEtcd), time.Hour)
		time.Sleep(7500 * time.Millisecond)
		for _, line := range served {
			if p.request(p.work, line); p.Check(t.Context()) == nil {
				t.Errorf("the check passes after %s", line)
			}
		}
	})
}

func TestWatchThatHasEndedStillShowsALostEtcd(t *testing.T) {
	for fails, want := range map[string]string{"/livez": "..........", "/livez /api/v1/pods": ".xxxxxxxxx"} {
		inProcess(t, noElection, func(t *testing.T, p *process) {
			p.request(t.Context(), watch)
			p.suffer(only(500, func(r *http.Request) bool { return slices.Contains(strings.Fields(fails), r.URL.Path) }), time.Hour)
			if got := p.checks(); got != want {
				t.Errorf("while %s fail: got %s, want %s", fails, got, want)
			}
		})
	}
}

func TestInnerMonitorAlsoDoubtsLivez(t *testing.T) {
	inProcess(t, noElection, func(t *testing.T, p *process) {
		p.install(t)
		p.openWatch(t)
		p.suffer(only(500, func(r *http.Request) bool { return !isForPods(r) }), time.Hour)
		if got := p.checks(); strings.Contains(got, "x") {
			t.Errorf("got %s", got)
		}
	})
}

func TestManyChecksShareOneProbe(t *testing.T) {
	inProcess(t, noElection, func(t *testing.T, p *process) {
		p.locked(func() { p.latency = time.Second })
		time.Sleep(time.Minute)
		var checks sync.WaitGroup
		for range 100 {
			checks.Go(func() {
				if err := p.Check(t.Context()); err != nil {
					t.Error(err)
				}
			})
		}
		if checks.Wait(); p.count("GET /livez") != 1 {
			t.Errorf("%d probes", p.count("GET /livez"))
		}
	})
}
