//go:build linux || darwin

package main

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// namedPipe returns the path of a pipe that gives text to its first reader only.
func namedPipe(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "pipe")
	must.Succeed(t, syscall.Mkfifo(path, 0o600))
	writer := exec.CommandContext(t.Context(), "tee", path)
	writer.Stdin = strings.NewReader(text)
	must.Succeed(t, writer.Start())
	t.Cleanup(func() { _ = writer.Wait() })
	return path
}

// wantReport runs doctor as a process, because a context cannot end the wait for a pipe.
func wantReport(t *testing.T, want, stdin string, args ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	doctor := exec.CommandContext(ctx, os.Args[0], "doctor", "--timeout=1m", "--samples=1")
	doctor.Args = append(doctor.Args, args...)
	doctor.Env, doctor.Stdin = append(os.Environ(), role+"=redlock"), strings.NewReader(stdin)
	if out, err := doctor.CombinedOutput(); !strings.Contains(string(out), want) {
		t.Errorf("%q: %v, and it does not say %q:\n%s", args, err, want, out)
	}
}

func TestDoctorChecksRolesWithAPasswordFromAPipe(t *testing.T) {
	const password = "tulip\n" // The servers have the line break too, so the login needs a retry.
	servers := redistest.StartWithReplicas(t, 1)
	for _, s := range servers {
		user := s.Client().ACLSetUser(t.Context(), "ann", "on", ">"+password, "~*", "&*", "+@all")
		must.Succeed(t, user.Err())
	}
	service := redistest.NewProxy(t, servers[0].Addr())
	service.Retarget(servers[0].Addr(), servers[1].Addr())
	for _, file := range []string{namedPipe(t, password), "/dev/stdin", write(t, password)} {
		wantReport(t, "also to replicas", password,
			"--redis", service.Addr(), "--user=ann", "--password-file", file)
	}
}

func TestDoctorChecksAClusterThatIsGivenAsOneServerWithAPasswordFromAPipe(t *testing.T) {
	s := redistest.StartClusterOfOne(t)
	must.Succeed(t, s.Client().ACLSetUser(t.Context(), "ann", "on", ">tulip", "~*", "&*", "+@all").Err())
	wantReport(t, "it is a Cluster: give its address as", "",
		"--redis", s.Addr(), "--user=ann", "--password-file", namedPipe(t, "tulip"))
}

func TestDoctorChecksRolesWithAKeyFromAPipe(t *testing.T) {
	certificates := redistest.NewCertificates(t)
	ca, cert, keyFile := certificates.ClientFiles()
	key, err := os.ReadFile(keyFile)
	must.Succeed(t, err)
	primary := redistest.Start(t, redistest.WithTLS(certificates))
	host, port, _ := strings.Cut(primary.Addr(), ":")
	replica := redistest.Start(t, redistest.WithTLS(certificates),
		redistest.WithArgs("--tls-replication", "yes", "--replicaof", host, port))
	wait.For(t, "the replica connects", func() bool {
		return strings.Contains(primary.Client().Info(t.Context()).Val(), "connected_slaves:1")
	})
	service := redistest.NewProxy(t, primary.Addr())
	service.Retarget(primary.Addr(), replica.Addr())
	wantReport(t, "also to replicas", "",
		"--redis", service.Addr(), "--ca", ca, "--cert", cert, "--key", namedPipe(t, string(key)))
}
