package kubeapi

import (
	"context"
	"net/http"
	"strings"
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
		"only /livez fails":   {only(500, isLivez), "..........", ".xxxxx...."},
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
