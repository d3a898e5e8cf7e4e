//go:build envtest || kind || compat

package apiserver

import (
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"k8s.io/client-go/rest"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/port"
	"github.com/ndyakov/go-redlock/internal/testkit/process"
)

// Peer is another kube-apiserver of a Server's cluster, so a test can disturb the peer and still use the Server. Only one goroutine at
// a time may use a Peer.
type Peer struct {
	*process.Process
	Addr string

	binary string
	args   []string
	client *http.Client
}

// StartPeer starts a peer that is killed when the test ends. Each flag, "--name=value", replaces the Server's flag of that name.
func (s *Server) StartPeer(tb testing.TB, flags ...string) *Peer {
	tb.Helper()
	addr, release, err := port.Reserve()
	must.Succeed(tb, err)
	tb.Cleanup(release)
	_, number, err := net.SplitHostPort(addr)
	must.Succeed(tb, err)

	p := &Peer{Addr: addr, binary: filepath.Join(s.assets, string(kubeAPIServer))}
	p.args, err = s.lastArgs(kubeAPIServer)
	must.Succeed(tb, err)
	for _, flag := range append([]string{"--secure-port=" + number, "--endpoint-reconciler-type=none"}, flags...) {
		name, _, _ := strings.Cut(flag, "=")
		p.args = append(slices.DeleteFunc(p.args, func(arg string) bool { return strings.HasPrefix(arg, name+"=") }), flag)
	}

	// A peer with its own --cert-dir makes its CA only when it starts. This client asks only /readyz.
	config := rest.CopyConfig(s.Config)
	config.CAData, config.Insecure = nil, true
	p.client, err = rest.HTTPClientFor(config)
	must.Succeed(tb, err)

	must.Succeed(tb, p.Start())
	tb.Cleanup(func() { p.Kill() }) // Start may have replaced the process.
	return p
}

// Start starts the peer after Shutdown, and returns when /readyz first passes.
func (p *Peer) Start() error {
	child, err := process.Start(exec.Command(p.binary, p.args...))
	if err != nil {
		return err
	}
	p.Process = child
	err = awaitReady(kubeAPIServer, child, func() error { return send(p.client, http.MethodGet, "https://"+p.Addr+"/readyz", "") })
	if err != nil {
		child.Kill()
	}
	return err
}

// Shutdown sends SIGTERM, and waits until the peer has ended in order.
func (p *Peer) Shutdown() error {
	if err := p.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	if !p.ExitsWithin(timeout) {
		return fmt.Errorf("%s still runs %v after SIGTERM", kubeAPIServer, timeout)
	}
	return nil
}
