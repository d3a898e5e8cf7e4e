package election

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
)

func TestSlowOnNewLeaderDelaysNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		h := newHistory()
		release := make(chan struct{})
		slow := func(c *Config) { c.Callbacks.OnNewLeader = func(string) { <-release } }
		a := newCandidate(t, h, server, "a", slow).run()
		time.Sleep(time.Second)
		b := newCandidate(t, h, server, "b", slow).run()
		time.Sleep(time.Minute)
		if !a.IsLeader() || len(h.of("", "started")) != 1 {
			t.Fatalf("a was not renewed: %v", h)
		}
		a.stop(nil)
		synctest.Wait()
		if !b.IsLeader() {
			t.Fatalf("b was delayed: %v", h)
		}
		begin := time.Now()
		a.end()
		b.end()
		if d := time.Since(begin); d > 4*time.Second {
			t.Errorf("the end took %v, two RetryPeriods at most were granted", d)
		}
		close(release)
	})
}

func TestOnNewLeaderIsCalledInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		h := newHistory()
		tells := func(c *Config) {
			name := c.Identity
			c.Callbacks.OnNewLeader = func(leader string) {
				time.Sleep(time.Second)
				h.add(name, leader, 0)
			}
		}
		var all []*replica
		for _, name := range []string{"a", "b", "c"} {
			all = append(all, newCandidate(t, h, server, name, tells).run())
		}
		var led []string
		for range 10 {
			time.Sleep(5 * time.Second)
			who := leaders(all...)
			if len(who) != 1 {
				t.Fatalf("%v lead: %v", who, h)
			}
			led = append(led, who[0])
			if err := all[who[0][0]-'a'].StepDown(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		for _, c := range all {
			c.end()
			var told []string
			for _, e := range h.of(c.name, "") {
				if len(e.what) == 1 {
					told = append(told, e.what)
				}
			}
			if len(told) < len(led) || !slices.Equal(told[:len(led)], led) {
				t.Errorf("%s received %v, and %v led", c.name, told, led)
			}
		}
	})
}

func TestLeaderIsTheSameForItselfAndForOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		told := make(chan Leader, 2)
		time.Sleep(1500 * time.Millisecond) // Times are stored in whole seconds.
		a := newCandidate(t, newHistory(), server, "a", func(c *Config) { c.OnLeader = func(l Leader) { told <- l } }).run()
		own := <-told
		others, _ := readRecord(t, a.m)
		if !own.Since.Equal(others.Since) || !own.equal(others) {
			t.Errorf("the leader sees %+v, and others %+v", own, others)
		}
	})
}

func TestNotifierDropsTheOldestChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var leaders []Leader
		var names []string
		release := make(chan struct{})
		n := leaderNotifier{
			onLeader:    func(l Leader) { <-release; leaders = append(leaders, l) },
			onNewLeader: func(name string) { names = append(names, name) },
		}
		n.notify(Leader{Identity: "first"})
		synctest.Wait()
		for i := range 2 * maxPending {
			n.notify(Leader{Identity: string(rune('a' + i%2))})
			n.notify(Leader{Identity: "first"})
		}
		close(release)
		n.drain(time.Second)
		if len(leaders) > maxPending+1 || len(leaders) < maxPending || len(names) != len(leaders) {
			t.Errorf("OnLeader was called %d times, and OnNewLeader %d times", len(leaders), len(names))
		}
		for i := range leaders[1:] {
			if leaders[i] == leaders[i+1] {
				t.Fatalf("one leader was reported twice in a row: %v", leaders)
			}
		}
	})
}

func TestOnLeaderIsCalledForEveryChangeInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		h := newHistory()
		advertises := func(c *Config) {
			name := c.Identity
			c.Advertise = name + ":80"
			c.OnLeader = func(l Leader) { h.add(name, fmt.Sprintf("%s at %s", l.Identity, l.Advertised), l.Epoch) }
			c.Callbacks.OnNewLeader = func(leader string) { h.add(name, "new leader "+leader, 0) }
		}
		a := newCandidate(t, h, server, "a", advertises).run()
		time.Sleep(time.Second)
		b := newCandidate(t, h, server, "b", advertises).run()
		time.Sleep(time.Minute)
		if err := a.Proclaim(t.Context(), "a:81"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		if err := a.Proclaim(t.Context(), "a:81"); err != nil { // This changes nothing.
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		a.end()
		time.Sleep(time.Second)
		b.end()
		for name, want := range map[string][]string{
			"a": {"a at a:80", "a at a:81", " at "},
			"b": {"a at a:80", "a at a:81", " at ", "b at b:80", " at "},
		} {
			var got []string
			for _, e := range h.of(name, "") {
				if slices.Contains([]string{"a at a:80", "a at a:81", " at ", "b at b:80"}, e.what) {
					got = append(got, e.what)
				}
			}
			if !slices.Equal(got, want) {
				t.Errorf("OnLeader of %s was called with %q, want %q", name, got, want)
			}
		}
		if n := len(h.of("b", "new leader a")); n != 1 {
			t.Errorf("OnNewLeader of b received a %d times", n)
		}
	})
}

// A change that the slow callback had not received when Run ended is reported during a later Run.
func TestLaterRunReportsDroppedChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		h := newHistory()
		b := newCandidate(t, h, server, "b").run()
		time.Sleep(time.Second)
		release := make(chan struct{})
		a := newCandidate(t, h, server, "a", func(c *Config) {
			c.OnLeader = func(l Leader) { <-release; h.add("a", l.Identity+" at "+l.Advertised, l.Epoch) }
		}).run()
		time.Sleep(time.Second)
		if err := b.Proclaim(t.Context(), "b:81"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		a.end()
		a.link.Cut()
		a.run() // This run observes nothing.
		time.Sleep(time.Second)
		a.end()
		a.link.Mend()
		close(release)
		a.run()
		time.Sleep(time.Minute)
		if n := len(h.of("a", "b at b:81")); n != 1 {
			t.Errorf("OnLeader was called %d times with what b advertises: %v", n, h)
		}
	})
}
