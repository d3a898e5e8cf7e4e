package kubeapi

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"
)

const (
	watch  = "GET https://api/pods?watch=true&allowWatchBookmarks=true"
	list   = "GET https://api/pods?resourceVersion=7"
	get    = "GET https://api/pods"
	create = "POST https://api/pods"
)

func isWrite(r *http.Request) bool   { return r.Method != http.MethodGet }
func isForPods(r *http.Request) bool { return r.URL.Path == "/pods" }

func TestFailedRequestWaitsAsItsSenderCanBear(t *testing.T) {
	const s = time.Second
	ofNobody := func(*process) context.Context { return context.Background() }
	ofTerm := func(p *process) context.Context { return p.work }
	ofWebhook := func(p *process) context.Context {
		return context.WithValue(p.work, http.ServerContextKey, new(http.Server))
	}
	cancelled := func(p *process) context.Context {
		ctx, cancel := context.WithCancel(p.work)
		time.AfterFunc(3*s, cancel)
		return ctx
	}
	terminated := func(p *process) context.Context {
		time.AfterFunc(3*s, p.sigterm)
		return p.work
	}
	deposed := func(p *process) context.Context {
		time.AfterFunc(3*s, func() { p.lease.isLost.Store(true) })
		return p.work
	}
	for name, c := range map[string]struct {
		request       string
		context       func(*process) context.Context
		fault         fault
		lasts         time.Duration
		status, sends int
		takes         time.Duration
	}{
		"a watch waits for the whole outage":       {watch, ofNobody, always(refused), 90 * s, 200, 2, 90 * s},
		"a list waits behind a load balancer":      {list, ofNobody, always(503), 60 * s, 200, 2, 60 * s},
		"a read of the term is repeated":           {get, ofTerm, always(503), 8 * s, 200, 2, 8 * s},
		"a write without a connection is repeated": {create, ofTerm, always(refused), 8 * s, 200, 2, 8 * s},
		"a write that may have arrived is not":     {create, ofTerm, always(503), 8 * s, 503, 1, 8 * s},
		"a write after its term is not":            {create, deposed, always(refused), 8 * s, refused, 1, 8 * s},
		"a write waits while etcd is full":         {create, ofTerm, only(500, isWrite), 8*s - 1, 500, 1, 8 * s},
		"a write waits while all are denied":       {create, ofTerm, only(403, isWrite), 8*s - 1, 403, 1, 8 * s},
		"the term waits for a LeaseDuration":       {create, ofTerm, always(refused), 90 * s, refused, 1, 15 * s},
		"the context ends the wait":                {create, cancelled, always(503), 90 * s, 503, 1, 3 * s},
		"SIGTERM ends the wait":                    {watch, terminated, always(503), 90 * s, 503, 1, 3 * s},
		"a webhook does not wait":                  {list, ofWebhook, always(503), 90 * s, 503, 1, 0},
		"an unknown sender does not wait":          {get, ofNobody, always(503), 90 * s, 503, 1, 0},
		"another cluster does not wait":            {"GET https://other/pods", ofTerm, always(503), 90 * s, 503, 1, 0},
		"a 401 does not wait":                      {watch, ofNobody, always(401), 90 * s, 401, 1, 0},
		"a watch of a broken resource fails":       {watch, ofNobody, only(503, isForPods), 90 * s, 503, 1, 0},
		"a write of a broken resource fails":       {create, ofTerm, only(500, isForPods), 90 * s, 500, 1, 0},
	} {
		t.Run(name, func(t *testing.T) {
			inProcess(t, func(t *testing.T, p *process) {
				p.suffer(c.fault, c.lasts)
				status, took := p.request(c.context(p), c.request)
				sends := p.count("GET /pods") + p.count("POST /pods")
				if status != c.status || sends != c.sends || took < c.takes || took > c.takes+min(c.takes, s/2) {
					t.Errorf("status %d after %d sends and %v, want %d after %d and %v", status, sends, took, c.status, c.sends, c.takes)
				}
			})
		})
	}
}

func TestFiftyInformersShareOneProbeAndWaitUntilTheServerIsReady(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.suffer(always(refused), time.Hour)
		var informers sync.WaitGroup
		for range 50 {
			informers.Go(func() { p.request(t.Context(), watch) })
		}
		time.Sleep(time.Minute)
		p.suffer(only(500, func(r *http.Request) bool { return r.URL.Path == "/readyz" }), 5*time.Second)
		time.Sleep(4 * time.Second)
		if watches, probes := p.count("GET /pods"), p.count("GET /lease"); watches != 50 || probes > 130 {
			t.Errorf("%d watches and %d probes in 64s", watches, probes)
		}
		informers.Wait()
		time.Sleep(time.Minute)
		p.locked(func() {
			if len(p.log) != 2 || !strings.Contains(p.log[0], "connection refused") || !strings.Contains(p.log[1], `"after"="1m5`) {
				t.Errorf("the log has %q", p.log)
			}
		})
	})
}

func TestHealthyLeaderSendsNoProbesAndFewChecks(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.suffer(only(500, isForPods), time.Hour)
		for range 600 {
			p.request(p.work, create)
			time.Sleep(time.Second / 10)
		}
		if probes, renewals := p.count("GET /lease")+p.count("GET /readyz"), p.count("PUT /lease"); probes != 0 || renewals > 61 {
			t.Errorf("%d probes and %d renewals in a minute", probes, renewals)
		}
	})
}

func TestRestoreEndsOnlyAProcessThatHasWatched(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.lease.isLost.Store(true)
		if p.RecordRestore(); p.Err() != nil {
			t.Errorf("without a cache the error is %v", p.Err())
		}
		p.request(t.Context(), watch)
		p.RecordRestore()
		if time.Sleep(time.Second); len(p.ended) == 0 || !errors.Is(<-p.ended, ErrRestored) {
			t.Error("Run has not returned ErrRestored")
		}
	})
}

func TestRevokedTokenEndsOnlyALeader(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.lease.isLost.Store(true)
		p.suffer(always(401), time.Hour)
		if time.Sleep(time.Minute); len(p.ended) != 0 {
			t.Fatalf("a follower ends with %v", <-p.ended)
		}
		p.lease.isLost.Store(false)
		if time.Sleep(defaults.RetryPeriod); len(p.ended) == 0 || !errors.Is(<-p.ended, ErrUnauthorized) {
			t.Error("Run has not returned ErrUnauthorized")
		}
	})
}
