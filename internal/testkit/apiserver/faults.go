//go:build envtest || kind || compat

package apiserver

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"k8s.io/client-go/rest"

	"github.com/ndyakov/go-redlock/internal/testkit/process"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// program is the name of a binary in KUBEBUILDER_ASSETS.
type program string

const (
	kubeAPIServer program = "kube-apiserver"
	etcd          program = "etcd"
)

// Kill ends kube-apiserver with SIGKILL. Its port refuses connections until Restart.
func (s *Server) Kill() error { return s.kill(kubeAPIServer) }

// Restart starts kube-apiserver after Kill, and returns when /readyz first passes. It advances etcd's revision before, so that every
// earlier watch has expired, as in a busy cluster.
func (s *Server) Restart() error {
	client, err := rest.HTTPClientFor(s.Config)
	if err != nil {
		return err
	}
	if err := s.AdvanceRevision(10); err != nil {
		return err
	}
	return s.restart(kubeAPIServer, func() error {
		return send(client, http.MethodGet, strings.TrimSuffix(s.Config.Host, "/")+"/readyz", "")
	})
}

// AdvanceRevision writes n times to a key in etcd that Kubernetes does not use.
func (s *Server) AdvanceRevision(n int) error {
	for range n {
		if err := s.callEtcd("kv/put", `{"key": "YnVzeQ=="}`); err != nil { // The key is "busy".
			return err
		}
	}
	return nil
}

// RaiseNoSpace raises the alarm of a full etcd. Writes fail until ClearNoSpace, and reads work.
func (s *Server) RaiseNoSpace() error {
	return s.callEtcd("maintenance/alarm", `{"action": "ACTIVATE", "alarm": "NOSPACE", "memberID": "1"}`)
}

// ClearNoSpace ends RaiseNoSpace.
func (s *Server) ClearNoSpace() error {
	return s.callEtcd("maintenance/alarm", `{"action": "DEACTIVATE", "alarm": "NOSPACE", "memberID": "1"}`)
}

// Snapshot copies etcd's data into the empty folder dir. It freezes etcd meanwhile.
func (s *Server) Snapshot(dir string) error {
	pid, err := s.signal(etcd, syscall.SIGSTOP)
	if err != nil {
		return err
	}
	err = os.CopyFS(dir, os.DirFS(s.ControlPlane.Etcd.DataDir))
	return errors.Join(err, syscall.Kill(pid, syscall.SIGCONT))
}

// Restore restarts etcd with the data of a Snapshot, so its revision goes backwards. Call it between Kill and Restart.
func (s *Server) Restore(dir string) error {
	if err := s.kill(etcd); err != nil {
		return err
	}
	data := s.ControlPlane.Etcd.DataDir
	if err := os.RemoveAll(filepath.Join(data, "member")); err != nil {
		return err
	}
	if err := os.CopyFS(data, os.DirFS(dir)); err != nil {
		return err
	}
	return s.restart(etcd, func() error { return s.AdvanceRevision(1) })
}

func (s *Server) signal(p program, signal syscall.Signal) (pid int, _ error) {
	text, err := os.ReadFile(p.pidFile(s.dir))
	if err != nil {
		return 0, err
	}
	if pid, err = strconv.Atoi(strings.TrimSpace(string(text))); err != nil {
		return 0, err
	}
	return pid, syscall.Kill(pid, signal)
}

func (s *Server) kill(p program) error {
	pid, err := s.signal(p, syscall.SIGKILL)
	if err != nil {
		return fmt.Errorf("kill %s: %w", p, err)
	}
	if !wait.Until(timeout, func() bool { return syscall.Kill(pid, 0) != nil }) {
		return fmt.Errorf("%s still runs %v after SIGKILL", p, timeout)
	}
	return os.Remove(p.pidFile(s.dir)) // Another process may get this ID.
}

// restart runs a program with the arguments of its last start, and waits until probe succeeds.
func (s *Server) restart(p program, probe func() error) error {
	args, err := s.lastArgs(p)
	if err != nil {
		return err
	}
	child, err := process.Start(exec.Command(p.script(s.dir), args...))
	if err != nil {
		return err
	}
	s.restarted = append(s.restarted, child)
	return awaitReady(p, child, probe)
}

func (s *Server) lastArgs(p program) ([]string, error) {
	text, err := os.ReadFile(p.argsFile(s.dir))
	return strings.Split(strings.TrimSpace(string(text)), "\n"), err
}

func awaitReady(p program, child *process.Process, probe func() error) (err error) {
	for deadline := time.Now().Add(timeout); !child.ExitsWithin(50 * time.Millisecond); {
		if err = probe(); err == nil {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("%s is not ready after %v: %w", p, timeout, err)
		}
	}
	return fmt.Errorf("%s has exited at its start: %w", p, child.Err())
}

// callEtcd uses etcd's JSON gateway, which needs neither etcdctl nor a client library.
func (s *Server) callEtcd(method, body string) error {
	return send(http.DefaultClient, http.MethodPost, s.ControlPlane.Etcd.URL.JoinPath("v3", method).String(), body)
}

// send returns an error unless the answer has the status 200.
func send(client *http.Client, method, url, body string) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return err
	}
	answer, err := client.Do(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if answer.StatusCode != http.StatusOK {
		return fmt.Errorf("%s %s: %s: %s", method, url, answer.Status, text)
	}
	return err
}
