package main

import (
	"strings"
	"testing"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

func wantNone(t *testing.T, out string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if strings.Contains(out, text) {
			t.Errorf("it says %q:\n%s", text, out)
		}
	}
}

func TestDoctorTakesEitherID(t *testing.T) {
	s := redistest.Start(t)
	for _, traits := range []redistest.Traits{redistest.Dragonfly, redistest.Garnet} {
		first, second := redistest.NewService(t, s, traits).Addr(), redistest.NewService(t, s, traits).Addr()
		wantNone(t, examine(t, []string{"--redis", first, "--volatile"}, 0), "cannot tell")
		examine(t, []string{"--redis", first, "--redis", second, "--redis", s.Addr(), "--volatile"}, exit.Failure, "same server as node 0")
	}
}

func TestDoctorDoesNotTakeServersWithoutAnIDForOne(t *testing.T) {
	args := []string{"--volatile"}
	for _, s := range redistest.StartN(t, 3) {
		args = append(args, "--redis", redistest.NewService(t, s, redistest.Serverless).Addr())
	}
	examine(t, args, 0, "No findings")
}

func TestDoctorDoesNotTakeAWrongPasswordForAMissingCommand(t *testing.T) {
	args := []string{"--volatile", "--redis", redistest.Start(t, redistest.WithArgs("--requirepass", "other")).Addr()}
	for _, s := range redistest.StartN(t, 2) {
		args = append(args, "--redis", s.Addr())
	}
	wantNone(t, examine(t, args, exit.Failure, "NOAUTH"), "has no INFO", "has no CONFIG", "cannot tell")
}
