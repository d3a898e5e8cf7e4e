package election

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestLeadSaysWhyItNeverLed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		server.RequireAuth("secret")
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		m := newCandidate(t, newHistory(), server, "a").m
		err := Lead(ctx, Config{Manager: m, Name: "name"}, func(context.Context) error { return nil })
		if !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, redlock.ErrInconclusive) || !strings.Contains(err.Error(), "NOAUTH") {
			t.Errorf("Lead returned %v", err)
		}
	})
}

func TestProclaimSaysWhatWentWrong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		registry := prometheus.NewRegistry()
		a := newCandidate(t, newHistory(), server, "a", func(c *Config) { c.Registerer = registry }).run()
		time.Sleep(time.Second)
		server.SetError("LOADING the data")
		ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
		defer cancel()
		if err := a.Proclaim(ctx, "x"); !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "LOADING") {
			t.Errorf("Proclaim returned %v", err)
		}
		server.SetError("")
		server.Del(leaseKey)
		err := a.Proclaim(t.Context(), "x")
		synctest.Wait()
		if gone := value(t, registry, "losses_total", "ns/name", "gone"); !errors.Is(err, ErrLost) || gone != 1 {
			t.Errorf("Proclaim returned %v, and %v leases are gone", err, gone)
		}
	})
}

type noWork struct{}

func (noWork) Start(context.Context) error { return nil }

func TestRestartableObservesAfterItHasSteppedDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		registry, b := prometheus.NewRegistry(), newCandidate(t, newHistory(), server, "b")
		a, err := Restartable(Config{Manager: b.m, Namespace: "ns", Name: "name", Registerer: registry},
			func() (noWork, error) { return noWork{}, nil })
		if err != nil {
			t.Fatal(err)
		}
		go a.Start(t.Context())
		time.Sleep(time.Second)
		b.run()
		time.Sleep(time.Second)
		if err := a.StepDown(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(100 * time.Millisecond)
		if who, epoch := a.Leader(); who != "b" || epoch != 2 || value(t, registry, "transitions_total", "ns/name", "") != 1 {
			t.Errorf("it has observed %q under epoch %d", who, epoch)
		}
	})
}

func TestFollowerAcquiresInOneRoundTripAfterARelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		h := newHistory()
		a := newCandidate(t, h, server, "a").run()
		time.Sleep(time.Second)
		b := newCandidate(t, h, server, "b").run()
		time.Sleep(time.Second)
		b.link.Delay(bubble.Both, 10*time.Millisecond)
		a.end()
		time.Sleep(31 * time.Millisecond) // The notice, the command and the reply each cross the network.
		if !b.IsLeader() {
			t.Error(h)
		}
	})
}
