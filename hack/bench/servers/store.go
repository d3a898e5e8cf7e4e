// Package servers starts Redis, etcd and kube-apiserver on the loopback interface. They end with the process that started them.
package servers

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"
	"k8s.io/client-go/util/cert"
	"k8s.io/client-go/util/keyutil"

	"github.com/ndyakov/go-redlock/internal/testkit/port"
)

const loopback = "127.0.0.1"

// Store has the servers of a contender. Their data is in a temporary folder.
type Store struct {
	Addr          string
	Nodes         []string // These are the addresses of a Redlock.
	Token, CAFile string   // of an API server
	PIDs          []int
	Versions      []string // of etcd and kube-apiserver

	dir    string
	closes []func()
}

// StoreKind starts the servers of a Store.
type StoreKind func(context.Context, *Store) error

// StartStore starts the servers, and waits until they answer.
func StartStore(ctx context.Context, start StoreKind) (*Store, error) {
	dir, err := os.MkdirTemp("", "bench-")
	if err != nil {
		return nil, err
	}
	s := &Store{dir: dir, closes: []func(){func() { _ = os.RemoveAll(dir) }}}
	if err := start(ctx, s); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// Close ends the servers, and removes their data.
func (s *Store) Close() {
	for _, end := range slices.Backward(s.closes) {
		end()
	}
}

// PlainRedis is one redis-server without persistence.
func PlainRedis(ctx context.Context, s *Store) error { return s.runRedis(ctx, "--appendonly", "no") }

// SyncedRedis is one redis-server that syncs every write, as etcd does.
func SyncedRedis(ctx context.Context, s *Store) error {
	return s.runRedis(ctx, "--appendonly", "yes", "--appendfsync", "always")
}

func (s *Store) runRedis(ctx context.Context, persistence ...string) error {
	if err := s.reserveAddr(); err != nil {
		return err
	}
	_, port, _ := net.SplitHostPort(s.Addr)
	args := []string{"--bind", loopback, "--port", port, "--save", "", "--dir", s.dir, "--maxclients", "10000", "--loglevel", "warning"}
	return s.keep(ctx, "redis-server", append(args, persistence...), func(ctx context.Context) error {
		conn, err := net.Dial("tcp", s.Addr) // the client would wait long between its tries
		if err != nil {
			return err
		}
		client := redis.NewClient(&redis.Options{Addr: s.Addr})
		return errors.Join(conn.Close(), client.Ping(ctx).Err(), client.Close())
	})
}

// Etcd is a cluster of one member.
func Etcd(ctx context.Context, s *Store) error {
	if err := s.reserveAddr(); err != nil {
		return err
	}
	url := "http://" + s.Addr
	return s.run(ctx, "etcd", []string{url + "/health"}, "--data-dir", filepath.Join(s.dir, "etcd"),
		"--listen-client-urls", url, "--advertise-client-urls", url, "--listen-peer-urls", "http://"+loopback+":0")
}

// APIServer is a kube-apiserver and its etcd.
func APIServer(ctx context.Context, s *Store) error {
	if err := Etcd(ctx, s); err != nil {
		return err
	}
	etcd := s.Addr
	if err := s.reserveAddr(); err != nil {
		return err
	}
	key, err := keyutil.MakeEllipticPrivateKeyPEM()
	if err != nil {
		return err
	}
	s.Token, s.CAFile = rand.Text(), filepath.Join(s.dir, "apiserver.crt") // the server writes the certificate
	keyFile, tokenFile := filepath.Join(s.dir, "accounts.key"), filepath.Join(s.dir, "tokens.csv")
	user := s.Token + ",bench,bench,system:masters\n" // the server does not throttle this group
	if err := errors.Join(os.WriteFile(keyFile, key, 0o600), os.WriteFile(tokenFile, []byte(user), 0o600)); err != nil {
		return err
	}
	_, port, _ := net.SplitHostPort(s.Addr)
	url := "https://" + s.Addr
	return s.run(ctx, "kube-apiserver", []string{url + "/readyz", url + "/api/v1/namespaces/default"},
		"--etcd-servers", "http://"+etcd, "--bind-address", loopback, "--secure-port", port, "--cert-dir", s.dir,
		"--advertise-address", loopback, "--endpoint-reconciler-type", "none", "--service-cluster-ip-range", "10.0.0.0/24",
		"--token-auth-file", tokenFile, "--service-account-issuer", url,
		"--service-account-key-file", keyFile, "--service-account-signing-key-file", keyFile)
}

func (s *Store) reserveAddr() error {
	addr, release, err := port.Reserve()
	if err == nil {
		s.Addr, s.closes = addr, append(s.closes, release)
	}
	return err
}

// run starts one of envtest's programs, and waits until it serves the probes.
func (s *Store) run(ctx context.Context, program string, probes []string, args ...string) error {
	dir, err := findAssets(ctx)
	if err != nil {
		return err
	}
	binary := filepath.Join(dir, program)
	out, err := exec.CommandContext(ctx, binary, "--version").Output()
	if err != nil {
		return fmt.Errorf("%s --version: %w", program, err)
	}
	line, _, _ := strings.Cut(string(out), "\n")
	s.Versions = append(s.Versions, program+" "+line[strings.LastIndex(line, " ")+1:])
	return s.keep(ctx, binary, args, func(ctx context.Context) error {
		for _, url := range probes {
			if err := s.probe(ctx, url); err != nil {
				return err
			}
		}
		return nil
	})
}

// keep starts a server that ends with the Store, and waits until it is ready.
func (s *Store) keep(ctx context.Context, binary string, args []string, ready func(context.Context) error) error {
	k, err := startKeeper(binary, args...)
	if err == nil {
		s.PIDs, s.closes = append(s.PIDs, k.pid), append(s.closes, k.end)
		err = k.await(ctx, ready)
	}
	if err != nil {
		return fmt.Errorf("start %s: %w", binary, err)
	}
	return nil
}

func (s *Store) probe(ctx context.Context, url string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: new(tls.Config)}
	if s.Token != "" {
		request.Header.Set("Authorization", "Bearer "+s.Token)
		if transport.TLSClientConfig.RootCAs, err = cert.NewPool(s.CAFile); err != nil {
			return err
		}
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", url, response.Status)
	}
	return errors.Join(err, response.Body.Close())
}

// findAssets returns the folder of etcd and kube-apiserver. The script builds them once.
func findAssets(ctx context.Context) (string, error) {
	if dir := os.Getenv("KUBEBUILDER_ASSETS"); dir != "" {
		return dir, nil
	}
	build := exec.CommandContext(ctx, "../envtest/build.sh")
	build.Stderr = os.Stderr
	dir, err := build.Output()
	if err != nil {
		return "", fmt.Errorf("find etcd and kube-apiserver (run in hack/bench, or set KUBEBUILDER_ASSETS): %w", err)
	}
	return strings.TrimSpace(string(dir)), nil
}
