package sidecar

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestStatusNamesTheLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		a := start(t, server, "a", func(c *Config) { c.Election.Advertise = "10.0.0.7:80" })
		time.Sleep(time.Second)
		b := start(t, server, "b")
		time.Sleep(time.Second)

		since := time.Now().Add(-2 * time.Second).UTC()
		if got, want := a.status(), (Status{Name: "a", Identity: "a", State: Leading, Epoch: 1, Since: since, Advertised: "10.0.0.7:80"}); got != want {
			t.Errorf("the leader says %+v, want %+v", got, want)
		}
		if got, want := b.status(), (Status{Name: "a", Identity: "b", State: Following, Epoch: 1, Since: since, Advertised: "10.0.0.7:80"}); got != want {
			t.Errorf("the follower says %+v, want %+v", got, want)
		}
		for _, method := range []string{"GET", "HEAD", "OPTIONS"} {
			ofA, _ := a.do(method, "/leader")
			ofB, _ := b.do(method, "/leader")
			if ofA != http.StatusOK || ofB != http.StatusServiceUnavailable {
				t.Errorf("%s /leader answers %d of the leader, %d of the follower", method, ofA, ofB)
			}
		}
		for _, path := range []string{"/healthz", "/readyz"} {
			if code, body := b.do("GET", path); code != http.StatusOK {
				t.Errorf("GET %s answers %d %s", path, code, body)
			}
		}
		server.SetError("NOPERM for some reason")
		for path, want := range map[string]int{"/healthz": http.StatusOK, "/readyz": http.StatusServiceUnavailable} {
			if code, body := b.do("GET", path); code != want || strings.Contains(body, "NOPERM") {
				t.Errorf("without Redis, GET %s answers %d %s", path, code, body)
			}
		}
		server.SetError("")
		if _, body := a.do("GET", "/metrics"); !strings.Contains(body, `redlock_leader_election_master_status{name="ns/name"} 1`) {
			t.Errorf("GET /metrics answers %s", body)
		}
	})
}

func TestFollowerWithoutRedisNamesNobodyAfterALease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		start(t, server, "a")
		time.Sleep(time.Second)
		b := start(t, server, "b")
		time.Sleep(time.Second)

		b.link.Cut()
		if time.Sleep(14 * time.Second); b.status().Name != "a" {
			t.Errorf("before the end of the lease, the follower says %+v", b.status())
		}
		if time.Sleep(6 * time.Second); b.status() != (Status{Identity: "b", State: Following}) {
			t.Errorf("after the end of the lease, the follower says %+v", b.status())
		}
		b.link.Mend()
		if time.Sleep(5 * time.Second); b.status().Name != "a" {
			t.Errorf("with Redis again, the follower says %+v", b.status())
		}
	})
}

func TestNextLeaderBeginsAfterTheWorkIsDone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		a := start(t, server, "a")
		work := a.follow()
		if e := work.begin(); e.data.Epoch != 1 {
			t.Fatalf("the first event of the leader is %+v", e)
		}
		b := start(t, server, "b")
		time.Sleep(time.Second)

		if code, _ := a.do("POST", "/done"); code != http.StatusConflict {
			t.Errorf("POST /done of a leader that is not to stop answers %d", code)
		}
		if code, _ := b.do("POST", "/step-down"); code != http.StatusConflict {
			t.Errorf("POST /step-down of a follower answers %d", code)
		}
		if code, _ := a.do("POST", "/step-down"); code != http.StatusAccepted {
			t.Fatalf("POST /step-down of the leader answers %d", code)
		}
		if e := work.next(); e.name != "stopping" || e.data.Name != "a" {
			t.Fatalf("the leader that steps down says %+v", e)
		}
		if code, _ := a.do("GET", "/leader"); code != http.StatusServiceUnavailable {
			t.Errorf("GET /leader of a leader that stops answers %d", code)
		}
		time.Sleep(18 * time.Second) // longer than the lease
		if st := b.status(); st.Name != "a" {
			t.Fatalf("before the work is done the follower says %+v", st)
		}
		for _, path := range []string{"/done?epoch=0", "/done?epoch=2"} {
			if code, _ := a.do("POST", path); code != http.StatusNoContent {
				t.Errorf("POST %s answers %d", path, code)
			}
		}
		if code, _ := a.do("POST", "/done?epoch=x"); code != http.StatusBadRequest {
			t.Errorf("POST /done?epoch=x answers %d", code)
		}
		synctest.Wait()
		if st := a.status(); st.State != Stopping {
			t.Fatalf("the report of another term's end ends this one: %+v", st)
		}
		if code, _ := a.do("POST", "/done?epoch=1"); code != http.StatusNoContent {
			t.Errorf("POST /done answers %d", code)
		}
		time.Sleep(10 * time.Millisecond)
		if st := b.status(); st.State != Leading || st.Epoch != 2 {
			t.Errorf("after the work is done the next candidate says %+v", st)
		}
		if e := work.next(); e.name != "following" || e.data.Name != "" {
			t.Errorf("the last event of the term is %+v", e)
		}
		if e := work.next(); e.name != "following" || e.data.Name != "b" || e.data.Epoch != 2 {
			t.Errorf("of the next leader a says %+v", e)
		}
	})
}

func TestReleaseWaitsNoLongerThanDoneTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		a := start(t, server, "a")
		a.follow()
		time.Sleep(time.Second)
		began := time.Now()
		a.stop()
		<-a.done
		if d := time.Since(began); d < 20*time.Second || d > 21*time.Second || server.Exists(leaseKey) {
			t.Errorf("Run returned after %v, the lease is held: %v", d, server.Exists(leaseKey))
		}
	})
}

func TestReleaseWaitsForReadersNoLongerThanTheyStay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		a := start(t, server, "a")
		for _, stay := range []time.Duration{2 * time.Second, 3 * time.Second} {
			work := a.follow()
			go func() {
				work.await(func(e event) bool { return e.name == "stopping" })
				time.Sleep(stay)
				work.close()
			}()
		}
		time.Sleep(time.Second)
		began := time.Now()
		a.stop()
		<-a.done
		if d := time.Since(began); d < 3*time.Second || d > 3100*time.Millisecond || server.Exists(leaseKey) {
			t.Errorf("Run returned after %v, the lease is held: %v", d, server.Exists(leaseKey))
		}
	})
}

func TestReleaseDoesNotWaitWithoutReaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		a := start(t, server, "a")
		time.Sleep(time.Second)
		began := time.Now()
		a.stop()
		<-a.done
		if d := time.Since(began); d > 100*time.Millisecond || server.Exists(leaseKey) {
			t.Errorf("Run returned after %v, the lease is held: %v", d, server.Exists(leaseKey))
		}
	})
}

// A reader that takes a silence of RenewDeadline for a loss must have stopped when the key expires, whenever the sidecar
// is frozen. So whatever it says while it leads, the key must live for longer than that.
func TestLeaderSpeaksOnlyWhileALossCanBeToldInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		a := start(t, server, "a")
		work := a.follow()
		last := work.begin().at

		for range 60 { // a minute in which all is well
			e := <-work.events
			if silence := e.at.Sub(last); silence > 2*time.Second {
				t.Errorf("the leader was silent for %v", silence)
			}
			if ttl := server.TTL(leaseKey); ttl < 10*time.Second {
				t.Errorf("the leader spoke %v before its key expires", ttl)
			}
			last = e.at
		}

		a.link.Silence()
		expires := time.Now().Add(server.TTL(leaseKey))
		time.Sleep(5 * time.Second)
		if e := a.follow().next(); e.name != "following" { // whoever comes now must not begin
			t.Errorf("without Redis the first event is %q", e.name)
		}
		e := <-work.events
		for ; e.name == ""; e = <-work.events {
			if left := expires.Sub(e.at); left < 10*time.Second {
				t.Errorf("without Redis the leader spoke %v before its key expires", left)
			}
		}
		if left := expires.Sub(e.at); e.name != "following" || left < 2*time.Second {
			t.Errorf("without Redis comes %q, %v before the key expires", e.name, left)
		}
		a.do("POST", "/done")
		a.link.Mend()
		if e := work.next(); e.name != "leading" || e.data.Epoch != 2 {
			t.Errorf("after the loss comes %+v", e)
		}
	})
}

func TestLostTermIsFollowedByAnotherWhenTheWorkIsDone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		a := start(t, server, "a")
		work := a.follow()
		work.begin()
		server.Del(leaseKey)
		if e := work.next(); e.name != "following" {
			t.Fatalf("when the lease is gone comes %+v", e)
		}
		time.Sleep(10 * time.Second)
		if st := a.status(); st.State != Following {
			t.Errorf("with its work still running it says %+v", st)
		}
		a.do("POST", "/done")
		if e := work.next(); e.name != "leading" || e.data.Epoch != 2 {
			t.Errorf("when the work is done comes %+v", e)
		}
	})
}

// A Pod of a StatefulSet comes back under its name while the lease of its predecessor still lives.
func TestPredecessorOfTheSameNameIsNotTakenForThisCandidate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		first := start(t, server, "a")
		time.Sleep(time.Second)
		first.link.Silence()
		second := start(t, server, "a")
		time.Sleep(time.Second)
		if st := second.status(); st.Name == st.Identity || st.State != Following {
			t.Errorf("it says %+v", st)
		}
		first.link.Mend()
	})
}

// Pods with hostNetwork on one node have the same host name.
func TestFollowerNamesALeaderWithItsOwnIdentity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		join := func(address string) *replica {
			defer time.Sleep(time.Second)
			return start(t, server, "node", func(c *Config) { c.Election.Advertise = address })
		}
		wantLeader := func(leader, follower *replica, address string) {
			t.Helper()
			if st := leader.status(); st.Name != "node" || st.State != Leading {
				t.Errorf("the leader says %+v", st)
			}
			if st := follower.status(); st.Name != "node (another process)" || st.State != Following || st.Advertised != address {
				t.Errorf("the follower says %+v", st)
			}
		}
		first, second := join("node:81"), join("node:82")
		wantLeader(first, second, "node:81")
		first.do("POST", "/step-down")
		time.Sleep(time.Second)
		wantLeader(second, first, "node:82")
	})
}

// Programs end their work at every event that follows "leading", so the pin must not come as an event of its own.
func TestPinnedLeaderSendsOneEventForItsTerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		start(t, server, "a", func(c *Config) { c.Election.Priority = 5 })
		time.Sleep(time.Second)
		var m *redlock.Manager
		work := start(t, server, "b", func(c *Config) { m = c.Election.Manager }).follow()
		if err := election.RequestHandover(t.Context(), m, "ns", "name", "b"); err != nil {
			t.Fatal(err)
		}
		if e := work.begin(); !e.data.Pinned {
			t.Errorf("the term begins with %+v", e)
		}
		for range 60 {
			if e := <-work.events; e.name != "" {
				t.Fatalf("during the term comes %+v", e)
			}
		}
	})
}

func TestTermsCannotBeEndedFromOutside(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		a := start(t, server, "a")
		time.Sleep(time.Second)
		for what, f := range map[string]func(*http.Request){
			"a page of another origin": func(r *http.Request) { r.Header.Set("Origin", "http://evil.example") },
			"a page whose name leads here": func(r *http.Request) {
				r.Host = "evil.example:4040"
				r.Header.Set("Origin", "http://evil.example:4040")
			},
		} {
			if code, _ := a.do("POST", "/step-down", f); code/100 != 4 {
				t.Errorf("POST /step-down by %s answers %d", what, code)
			}
		}
		if code, _ := a.do("GET", "/step-down"); code != http.StatusMethodNotAllowed {
			t.Errorf("GET /step-down answers %d", code)
		}
		if st := a.status(); st.State != Leading {
			t.Errorf("afterwards it says %+v", st)
		}
	})
}
