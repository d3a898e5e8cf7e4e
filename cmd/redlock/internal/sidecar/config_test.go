package sidecar

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/kube/podlabel"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestNewRefusesBadConfigByName(t *testing.T) {
	rdb := redis.NewClient(&redis.Options{Addr: "127.0.0.1:1"})
	defer rdb.Close()
	m, err := redlock.NewSingle(rdb)
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	core, err := typedcorev1.NewForConfig(&rest.Config{Host: "127.0.0.1:1"})
	if err != nil {
		t.Fatal(err)
	}
	for want, f := range map[string]func(*Config){
		"DoneTimeout is -1s":             func(c *Config) { c.DoneTimeout = -time.Second },
		`Identity is ""`:                 func(c *Config) { c.Election.Identity = "" },
		"RetryPeriod 0s":                 func(c *Config) { c.Election.RetryPeriod = 0 },
		"LeaseDuration is 12s: it must":  func(c *Config) { c.Election.LeaseDuration = 12 * time.Second },
		`Name is ""`:                     func(c *Config) { c.Election.Name = "" },
		`the Pod to label is ""`:         func(c *Config) { c.Label.Pod = "" },
		`"a b" cannot be the key`:        func(c *Config) { c.Label.Key = "a b" },
		`"ns/name" cannot be the value `: func(c *Config) { c.Label.Value = "ns/name" },
	} {
		cfg := Config{
			Election: election.Config{Manager: m, Name: "name", Identity: "a",
				LeaseDuration: 15 * time.Second, RenewDeadline: 10 * time.Second, RetryPeriod: 2 * time.Second},
			Label: &podlabel.Label{Pods: core.Pods("default"), Pod: "a", Key: "leader-of", Value: "name"},
		}
		f(&cfg)
		if _, err := New(cfg); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("New returned %v, want %q", err, want)
		}
	}
}

func TestReaderThatMissesAChangeIsCutOff(t *testing.T) {
	b := newBoard("a", false)
	_, slow, _ := b.follow(program)
	_, quick, _ := b.follow(program)
	for i := range maxUnread + 1 {
		b.observe(election.Leader{Identity: "b", Epoch: uint64(i + 1)})
		<-quick
	}
	last := uint64(0)
	for st := range slow { // it ends
		if st.Epoch != last+1 {
			t.Errorf("epoch %d comes after %d", st.Epoch, last)
		}
		last = st.Epoch
	}
	b.unfollow(slow)
	select {
	case <-b.withoutReaders():
		t.Error("nobody reads, says the board")
	default:
	}
	b.unfollow(quick)
	<-b.withoutReaders()
}

func TestReadersOnOtherMachinesAreLimitedAndDoNotDelayTheRelease(t *testing.T) {
	s := &Sidecar{board: newBoard("a", false)}
	for range maxRemote {
		if _, _, ok := s.board.follow(remote); !ok {
			t.Fatal("one of the first is refused")
		}
	}
	<-s.board.withoutReaders()
	w := httptest.NewRecorder()
	s.serveEvents(w, httptest.NewRequest("GET", "/events", nil))
	if w.Code != http.StatusServiceUnavailable {
		t.Errorf("GET /events answers %d to one more", w.Code)
	}
	_, work, ok := s.board.follow(program)
	if !ok {
		t.Fatal("a reader in the same Pod is refused")
	}
	select {
	case <-s.board.withoutReaders():
		t.Error("the release does not wait for the work")
	default:
	}
	s.board.unfollow(work)
	<-s.board.withoutReaders()
}
