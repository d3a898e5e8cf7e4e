//go:build envtest || kind || compat

// Package apiserver starts a real kube-apiserver and etcd for tests.
package apiserver

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// Server is a running API server.
type Server struct {
	*envtest.Environment
	Path string // of a file that is its kubeconfig

	release func()
}

// Start starts the binaries in KUBEBUILDER_ASSETS, and keeps its files in dir. They end with this process, even if it is killed.
func Start(dir string) (_ *Server, err error) {
	s := &Server{
		Environment: &envtest.Environment{ // bounds for a busy machine
			ControlPlaneStartTimeout: time.Minute,
			ControlPlaneStopTimeout:  time.Minute,
		},
		Path: filepath.Join(dir, "kubeconfig"),
	}
	assets := os.Getenv("KUBEBUILDER_ASSETS")
	defer os.Setenv("KUBEBUILDER_ASSETS", assets) // guard changes it
	if s.release, err = guard(dir, assets); err != nil {
		return nil, err
	}
	if _, err = s.Environment.Start(); err == nil {
		err = os.WriteFile(s.Path, s.KubeConfig, 0o600)
	}
	if err != nil {
		_ = s.Stop()
		return nil, err
	}
	return s, nil
}

// StartFor starts a server that stops when the test ends.
func StartFor(tb testing.TB) *Server {
	tb.Helper()
	log.SetLogger(logr.Discard()) // controller-runtime complains if it has none
	s, err := Start(tb.TempDir())
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = s.Stop() })
	return s
}

// Proxy returns a new proxy for the server, and a copy of a kubeconfig file that leads through it.
func (s *Server) Proxy(tb testing.TB, kubeconfig string) (proxy *redistest.Proxy, path string) {
	tb.Helper()
	addr := strings.Trim(strings.TrimPrefix(s.Config.Host, "https://"), "/")
	given, err := os.ReadFile(kubeconfig)
	if err != nil || !bytes.Contains(given, []byte(addr)) {
		tb.Fatalf("the kubeconfig does not name %s: %v", addr, err)
	}
	proxy, path = redistest.NewProxy(tb, addr), filepath.Join(tb.TempDir(), "kubeconfig")
	if err := os.WriteFile(path, bytes.ReplaceAll(given, []byte(addr), []byte(proxy.Addr())), 0o600); err != nil {
		tb.Fatal(err)
	}
	return proxy, path
}

// Stop ends both.
func (s *Server) Stop() error {
	defer s.release()
	return s.Environment.Stop()
}
