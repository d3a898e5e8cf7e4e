//go:build envtest || kind || compat

// Package apiserver starts a real kube-apiserver and etcd for tests.
package apiserver

import (
	"bytes"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/ndyakov/go-redlock/internal/testkit/port"
	"github.com/ndyakov/go-redlock/internal/testkit/process"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// timeout bounds each start, stop and request, on a busy machine too.
const timeout = time.Minute

// Server is a running API server. Only one goroutine at a time may cause its faults or stop it.
type Server struct {
	*envtest.Environment
	Path string // of a file that is its kubeconfig

	dir       string
	assets    string             // This folder has the binaries.
	restarted []*process.Process // envtest does not know these processes.
	releases  []func()
}

// Start starts the binaries in KUBEBUILDER_ASSETS, and keeps its files in dir. They end with this process, even if it is killed.
func Start(dir string) (_ *Server, err error) {
	s := &Server{
		Environment: &envtest.Environment{ControlPlaneStartTimeout: timeout, ControlPlaneStopTimeout: timeout},
		dir:         dir,
		Path:        filepath.Join(dir, "kubeconfig"),
	}
	s.assets = os.Getenv("KUBEBUILDER_ASSETS")
	defer os.Setenv("KUBEBUILDER_ASSETS", s.assets) // guard changes it
	release, err := guard(dir, s.assets)
	if err != nil {
		return nil, err
	}
	s.releases = append(s.releases, release)
	if err = s.reservePorts(); err != nil {
		s.release()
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

// reservePorts chooses ports that no other socket takes while a server is down.
func (s *Server) reservePorts() (err error) {
	var api, client, peer string
	for _, addr := range []*string{&api, &client, &peer} {
		var release func()
		if *addr, release, err = port.Reserve(); err != nil {
			return err
		}
		s.releases = append(s.releases, release)
	}
	s.ControlPlane.Etcd = &envtest.Etcd{URL: &url.URL{Scheme: "http", Host: client}}
	s.ControlPlane.Etcd.Configure().Set("listen-peer-urls", "http://"+peer)
	server := s.ControlPlane.GetAPIServer()
	server.Address, server.Port, err = net.SplitHostPort(api)
	return err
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
	for _, p := range s.restarted {
		p.Kill()
	}
	return s.Environment.Stop()
}

func (s *Server) release() {
	for _, release := range s.releases {
		release()
	}
}
