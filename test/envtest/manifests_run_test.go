//go:build envtest

package envtest

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/command"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// A deployment works with the permissions of the manifests: it elects a leader, reconciles, and hands over after SIGTERM, and
// late writes of a former leader are refused.
func TestManifestsRun(t *testing.T) {
	binary, err := command.BuildProgram(t.TempDir(), "examples/controller", "-race")
	if err != nil {
		t.Fatal(err)
	}
	t.Parallel() // not before: the compiler would disturb the others
	inOverlays(t, func(t *testing.T, all manifests, _ int) {
		d := deploy(t, all, binary)
		for range 3 {
			d.start()
		}
		first := d.term(1)
		cm := fencedObject(d.namespace, "cm", "")
		cm.Data = map[string]string{"colour": "red", "size": "large"}
		if err := d.api.Create(t.Context(), cm); err != nil {
			t.Fatal(err)
		}
		d.awaitStamp(cm, first.Epoch)
		if keys := cm.Annotations["redlock.example/keys"]; keys != "2" {
			t.Errorf("the reconciler has counted %q keys, want 2", keys)
		}
		for _, path := range []string{"/healthz", "/readyz"} {
			wait.For(t, path+" is fine", func() bool { return first.by.ready(path) })
		}

		first.by.signal(syscall.SIGTERM)
		if err := first.by.exit(); err != nil {
			t.Errorf("the first leader ended with %v", err)
		}
		second := d.term(2)
		d.awaitStamp(cm, second.Epoch)

		d.start() // in the place of the first
		second.by.signal(syscall.SIGSTOP)
		third := d.term(3)
		d.awaitStamp(cm, third.Epoch)
		reconciled := cm.ResourceVersion
		time.Sleep(full.Lease) // the pause has lasted for two LeaseDurations
		second.by.signal(syscall.SIGCONT)
		if second.by.exit() == nil {
			t.Error("the second leader, which was paused, ended as if nothing had happened")
		}
		if !(first.Epoch < second.Epoch && second.Epoch < third.Epoch) {
			t.Errorf("the epochs were %d, %d and %d", first.Epoch, second.Epoch, third.Epoch)
		}

		// This would be the next step of a leader that was paused after its last check: it has read the object again.
		d.awaitStamp(cm, third.Epoch)
		if cm.ResourceVersion != reconciled {
			t.Error("the object has changed again after the third leader had reconciled it")
		}
		checkStale(t, during(t, d.api, second.Epoch).Update(t.Context(), cm))
		d.checkRights()
	})
}

// checkRights reports the commands that Redis has refused to its user, except CLIENT SETINFO, which is not needed.
func (d *deployment) checkRights() {
	d.t.Helper()
	for _, s := range d.redis {
		log, err := s.Client().ACLLog(d.t.Context(), 100).Result()
		if err != nil {
			d.t.Fatal(err)
		}
		for _, e := range log {
			if !strings.HasPrefix(e.Object, "client") {
				d.t.Errorf("Redis refused %s: %s %s", e.Username, e.Reason, e.Object)
			}
		}
		// Another user cannot use the lease, and this one cannot use other keys.
		elector := redis.NewClient(&redis.Options{Addr: s.Addr(), Username: d.user, Password: d.password})
		if err := elector.Set(d.t.Context(), "other", "1", 0).Err(); err == nil || !strings.Contains(err.Error(), "NOPERM") {
			d.t.Errorf("the user may write another key: %v", err)
		}
		_ = elector.Close()
	}
}
