//go:build linux || darwin

package main

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"

	"github.com/ndyakov/go-redlock/cronjob"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

// runGoJob runs one tick of a job in Go, and returns its fencing token.
func runGoJob(t *testing.T, s *redistest.Server, name string) (token uint64) {
	t.Helper()
	m, err := redlock.NewSingle(s.Client(), redlock.Config{OperationTimeout: time.Minute})
	must.Succeed(t, err)
	defer m.Close()
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	log := funcr.New(func(_, line string) {
		if strings.Contains(line, "counter") {
			t.Errorf("the job logs %s", line)
		}
	}, funcr.Options{})
	scheduler, err := cronjob.New(cronjob.Config{Manager: m, Logger: log}, cronjob.Job{
		Name: name, Schedule: cronjob.Every(50 * time.Millisecond),
		Run: func(_ context.Context, _ time.Time, fence uint64) error {
			token = fence
			cancel()
			return nil
		},
	})
	must.Succeed(t, err)
	must.Succeed(t, scheduler.Run(ctx))
	return token
}

func TestEpochShowsAndRaisesTheTokensOfAJobInGo(t *testing.T) {
	s := redistest.Start(t)
	redis := []string{"--redis", s.Addr(), "--timeout", "1m", "-o", "json"}
	token := runGoJob(t, s, "job")
	for _, command := range []string{"epoch", "status"} {
		if out := succeed(t, append([]string{command, "job"}, redis...)...); token == 0 || !strings.Contains(out, fmt.Sprintf(`"epoch": %d`, token)) {
			t.Errorf("after the token %d, %s says\n%s", token, command, out)
		}
	}
	succeed(t, append([]string{"epoch", "job", "--raise", "1200"}, redis...)...)
	if token := runGoJob(t, s, "job"); token != 1201 {
		t.Errorf("after --raise 1200 the token is %d", token)
	}
	must.Succeed(t, s.Client().FlushAll(t.Context()).Err()) // nothing says any more that this name is a job
	succeed(t, append([]string{"epoch", "job", "--raise", "1300"}, redis...)...)
	if token := runGoJob(t, s, "job"); token <= 1300 {
		t.Errorf("after a loss of all data and --raise 1300 the token is %d", token)
	}
}

func TestEpochNamesTheCounterThatItsUserMayNotRaise(t *testing.T) {
	s := redistest.Start(t)
	t.Setenv("REDLOCK_PASSWORD", "tulip")
	args := []string{"epoch", "job", "--raise", "7", "--redis", s.Addr(), "--timeout", "1m", "--user", "ann"}
	for allowed, forbidden := range map[string]string{"{/job}:epoch": "{/job}:fence", "{/job}:fence": "{/job}:epoch"} {
		must.Succeed(t, s.Client().ACLSetUser(t.Context(), "ann", "reset", "on", ">tulip", "+@all", "~"+allowed).Err())
		code, _, stderr := runLine(t, args...)
		if got := s.Client().GetDel(t.Context(), allowed).Val(); code != 0 || got != "7" || !strings.Contains(stderr, "may not raise "+forbidden) {
			t.Errorf("with %s: exit code %d, the counter is %q: %s", allowed, code, got, stderr)
		}
	}
	must.Succeed(t, s.Client().ACLSetUser(t.Context(), "ann", "resetkeys").Err())
	if code, _, stderr := runLine(t, args...); code == 0 || !strings.Contains(stderr, "NOPERM") {
		t.Errorf("with neither: exit code %d: %s", code, stderr)
	}
}

func TestRunOnceContinuesTheTokensOfAJobInGo(t *testing.T) {
	s := redistest.Start(t)
	token := runGoJob(t, s, "job")
	once := start(t, "", "run", "job", "--once", "--within", "0", "--redis", s.Addr(), "--timeout", "1m", "--log-level", "info",
		"--", "sh", "-c", `echo "epoch $REDLOCK_EPOCH."`)
	if code, out := once.code(), once.stdout.String()+once.stderr.String(); code != 0 || !strings.Contains(out, fmt.Sprintf("epoch %d.", token+1)) || strings.Contains(out, "counter") {
		t.Errorf("after the token %d it ends with %d:\n%s", token, code, out)
	}
	// If the command has covered the next tick, the job may first use one token to store its schedule again.
	if next := runGoJob(t, s, "job"); next != token+2 && next != token+3 {
		t.Errorf("after the tokens %d and %d the job has %d", token, token+1, next)
	}
}
