package kubeapi

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coordinationv1 "k8s.io/client-go/kubernetes/typed/coordination/v1"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

const (
	watch  = "GET https://api/api/v1/pods?watch=true&allowWatchBookmarks=true"
	list   = "GET https://api/api/v1/pods?resourceVersion=7"
	get    = "GET https://api/api/v1/pods"
	create = "POST https://api/api/v1/pods"
)

func isWrite(r *http.Request) bool   { return r.Method != http.MethodGet }
func isForPods(r *http.Request) bool { return r.URL.Path == "/api/v1/pods" }

func TestFailedRequestWaitsAsItsSenderCanBear(t *testing.T) {
	const s = time.Second
	ofNobody := func(*process) context.Context { return context.Background() }
	ofInformer := func(p *process) context.Context { return p.running }
	ofTerm := func(p *process) context.Context { return p.work }
	ofWebhook := func(p *process) context.Context {
		return context.WithValue(p.work, http.ServerContextKey, new(http.Server))
	}
	cancelled := func(p *process) context.Context {
		ctx, cancel := context.WithCancel(p.work)
		time.AfterFunc(3*s, cancel)
		return ctx
	}
	deposed := func(p *process) context.Context {
		time.AfterFunc(3*s, func() { p.lease.isLost.Store(true) })
		return p.work
	}
	for name, c := range map[string]struct {
		request    string
		context    func(*process) context.Context
		fault      fault
		lasts      time.Duration
		status     int
		isRepeated bool
		takes      time.Duration
	}{
		"a watch waits for the whole outage":       {watch, ofInformer, always(refused), 90 * s, 200, true, 90 * s},
		"an informer's list is repeated":           {list, ofNobody, always(503), 8 * s, 200, true, 8 * s},
		"that list waits for 15s at most":          {list, ofNobody, always(503), 60 * s, 503, true, 15 * s},
		"a read of the term is repeated":           {get, ofTerm, always(503), 8 * s, 200, true, 8 * s},
		"a write without a connection is repeated": {create, ofTerm, always(refused), 8 * s, 200, true, 8 * s},
		"a write that may have arrived is not":     {create, ofTerm, always(503), 8 * s, 503, false, 8 * s},
		"a write on a broken connection is not":    {create, ofTerm, always(reset), 8 * s, refused, false, 8 * s},
		"the end of the term ends the wait":        {create, deposed, always(refused), 8 * s, refused, false, 3 * s},
		"the term waits for 15s at most":           {create, ofTerm, always(refused), 90 * s, refused, false, 15 * s},
		"the context ends the wait":                {create, cancelled, always(503), 90 * s, 503, false, 3 * s},
		"a webhook does not wait":                  {list, ofWebhook, always(503), 90 * s, 503, false, 0},
		"an unknown sender does not wait":          {get, ofNobody, always(503), 90 * s, 503, false, 0},
		"a collector's list does not wait":         {get + "?limit=500&resourceVersion=0", ofNobody, always(503), 90 * s, 503, false, 0},
		"another cluster does not wait":            {"GET https://other/api/v1/pods", ofTerm, always(503), 90 * s, 503, false, 0},
		"a 401 does not wait":                      {watch, ofNobody, always(401), 90 * s, 401, false, 0},
		"a 429 does not wait":                      {watch, ofNobody, always(429), 90 * s, 429, false, 0},
		"a watch of a broken resource fails":       {watch, ofNobody, only(503, isForPods), 90 * s, 503, false, 0},
		"a write of a broken resource fails":       {create, ofTerm, only(500, isForPods), 90 * s, 500, false, 0},
	} {
		t.Run(name, func(t *testing.T) {
			inAllSetups(t, func(t *testing.T, p *process) {
				p.suffer(c.fault, c.lasts)
				status, took := p.request(c.context(p), c.request)
				sends := p.count("GET /api/v1/pods") + p.count("POST /api/v1/pods")
				if status != c.status || sends > 1 != c.isRepeated || took < c.takes || took > c.takes+min(c.takes, s/2) {
					t.Errorf("status %d after %d sends and %v, want %d after %v", status, sends, took, c.status, c.takes)
				}
			})
		})
	}
}

func inAllSetups(t *testing.T, test func(*testing.T, *process)) {
	for name, d := range allSetups {
		t.Run(name, func(t *testing.T) { inProcess(t, d, test) })
	}
}

func TestWriteIsNotRepeatedIfItsTermEndsWithTheOutage(t *testing.T) {
	inAllSetups(t, func(t *testing.T, p *process) {
		p.suffer(always(refused), 3100*time.Millisecond)
		time.AfterFunc(3200*time.Millisecond, func() {
			p.lease.isLost.Store(true)
			p.request(t.Context(), get)
		})
		if status, _ := p.request(p.work, create); status != refused || p.count("POST /api/v1/pods") != 1 {
			t.Errorf("status %d after %d sends", status, p.count("POST /api/v1/pods"))
		}
	})
}

func TestWriteWaitsWhileTheLeaseCannotBeWrittenEither(t *testing.T) {
	for _, d := range []durations{defaults, openShift} {
		for _, want := range []int{403, 500} {
			inProcess(t, d, func(t *testing.T, p *process) {
				p.suffer(only(want, isWrite), 8*time.Second-1)
				if status, took := p.request(p.work, create); status != want || took != 8*time.Second || p.count("POST /api/v1/pods") != 1 {
					t.Errorf("%v: status %d after %v", d, status, took)
				}
			})
		}
	}
}

func TestServedRequestEndsTheOutageThoughProbesStillFail(t *testing.T) {
	inAllSetups(t, func(t *testing.T, p *process) {
		p.suffer(always(refused), time.Hour)
		time.AfterFunc(2*time.Second-1, func() { p.suffer(only(500, func(r *http.Request) bool { return !isForPods(r) }), time.Hour) })
		var requests sync.WaitGroup
		for _, line := range []string{create, get, watch, watch} {
			requests.Go(func() {
				if status, took := p.request(p.work, line); status != 200 || took > 2500*time.Millisecond {
					t.Errorf("%s: status %d after %v", line, status, took)
				}
			})
		}
		requests.Wait()
	})
}

func TestClientGoDoesNotMultiplyTheWait(t *testing.T) {
	for _, failure := range []int{reset, 503} {
		for monitors := 1; monitors <= 2; monitors++ {
			inProcess(t, noElection, func(t *testing.T, p *process) {
				if monitors == 2 {
					must.Succeed(t, p.install(t).Check(t.Context()))
				}
				p.suffer(always(failure), time.Hour)
				begin := time.Now()
				_, err := coordinationv1.NewForConfigOrDie(p.cluster).Leases("ns").Get(p.work, "name", metav1.GetOptions{})
				if took := time.Since(begin); err == nil || took != 15*time.Second {
					t.Errorf("failure %d with %d Monitors: %v after %v", failure, monitors, err, took)
				}
			})
		}
	}
}

// redlockelect's WrapTransport has such a Monitor while it has no address of Redis.
func TestMonitorWithoutAProbeLeavesTheWaitToTheOneBelow(t *testing.T) {
	inProcess(t, noElection, func(t *testing.T, p *process) {
		p.client = &http.Client{Transport: NewMonitor(p.Monitor.log).Transport("api", p.client.Transport)}
		p.suffer(always(refused), 8*time.Second)
		if status, took := p.request(t.Context(), watch); status != 200 || took > 8500*time.Millisecond {
			t.Errorf("status %d after %v", status, took)
		}
	})
}

func TestStreamsPassUntouched(t *testing.T) {
	for _, header := range []string{"Upgrade", "X-Stream-Protocol-Version", "Sec-WebSocket-Protocol"} {
		inProcess(t, defaults, func(t *testing.T, p *process) {
			p.suffer(always(refused), time.Hour)
			r, _ := http.NewRequestWithContext(p.work, http.MethodGet, "https://api/exec", nil)
			r.Header.Set(header, "v5.channel.k8s.io")
			begin := time.Now()
			if _, err := p.client.Do(r); err == nil || time.Since(begin) > 0 {
				t.Errorf("%s: %v after %v", header, err, time.Since(begin))
			}
		})
	}
}

func TestFiftyInformersShareOnePaceAndOutlastTheStartOfTheServer(t *testing.T) {
	inAllSetups(t, func(t *testing.T, p *process) {
		p.suffer(always(refused), time.Hour)
		var informers sync.WaitGroup
		for range 50 {
			informers.Go(func() {
				if status, took := p.request(t.Context(), watch); status != 200 || took > 66500*time.Millisecond {
					t.Errorf("status %d after %v", status, took)
				}
			})
		}
		time.Sleep(time.Minute)
		p.suffer(always(403), time.Hour) // The server has not loaded its roles.
		time.Sleep(4 * time.Second)
		if watches, probes := p.count("GET /api/v1/pods"), p.count("GET /lease")+p.count("GET /livez"); watches > 50+130 || probes > 35 {
			t.Errorf("%d watches and %d probes in 64s", watches, probes)
		}
		p.suffer(only(503, isForPods), 2*time.Second) // It has not loaded all resources.
		informers.Wait()
		time.Sleep(time.Minute)
		p.locked(func() {
			if len(p.log) != 2 || !strings.Contains(p.log[0], "connection refused") || !strings.Contains(p.log[1], `"after"="1m`) {
				t.Errorf("the log has %q", p.log)
			}
		})
	})
}
