package connect

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"
)

// dialer opens the connections to the servers of one address.
type dialer struct {
	address
	secrets    *secrets
	serverName string
	timeout    time.Duration
	// mustLookUp forbids the fallback to a remembered IP. See redlock.Config.AddressTTL.
	mustLookUp bool
	ips        knownIPs

	// expectsNameless means that the last certificate was nameless. It only saves a handshake, and never changes which certificates are
	// accepted. See nameless.go.
	expectsNameless atomic.Bool
}

// dialTCP connects to a host:port.
type dialTCP func(ctx context.Context, addr string) (net.Conn, error)

// verifier decides whether a server's certificate is accepted.
type verifier func(tls.ConnectionState) error

// dial is the Dialer of a client.
func (d *dialer) dial(ctx context.Context, _, addr string) (net.Conn, error) {
	if d.mustLookUp {
		return d.dialAfterLookup(ctx, addr)
	}
	return d.open(ctx, addr, d.timeout, d.ips.dial)
}

func (d *dialer) dialAfterLookup(ctx context.Context, addr string) (net.Conn, error) {
	return d.open(ctx, addr, d.timeout, d.ips.dialAfterLookup)
}

// open connects to addr, with TLS if the address says so.
func (d *dialer) open(ctx context.Context, addr string, timeout time.Duration, tcp dialTCP) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	host, _, _ := net.SplitHostPort(addr)
	conn, err := d.openAs(ctx, addr, cmp.Or(d.serverName, host), tcp)
	var mismatch x509.HostnameError
	if d.serverName == "" && isIP(host) && errors.As(err, &mismatch) { // A Cluster or a Sentinel has named the server by its IP.
		for _, given := range d.hosts {
			if name, _, _ := net.SplitHostPort(given); !isIP(name) && mismatch.Certificate.VerifyHostname(name) == nil {
				return d.openAs(ctx, addr, name, tcp)
			}
		}
	}
	return conn, err
}

// openAs connects to a server. The server's certificate must be valid for serverName, or be a nameless certificate from the CA file.
func (d *dialer) openAs(ctx context.Context, addr, serverName string, tcp dialTCP) (net.Conn, error) {
	if d.expectsNameless.Load() {
		conn, err := d.openOnce(ctx, addr, serverName, tcp, d.secrets.verifyNameless)
		if !errors.Is(err, errOtherCertificate) {
			return conn, err
		}
		d.expectsNameless.Store(false)
	}
	conn, err := d.openOnce(ctx, addr, serverName, tcp, nil)
	var mismatch x509.HostnameError
	if errors.As(err, &mismatch) && d.secrets.trustsNameless(mismatch.Certificate) {
		d.expectsNameless.Store(true)
		return d.openOnce(ctx, addr, serverName, tcp, d.secrets.verifyNameless)
	}
	return conn, err
}

// openOnce makes one connection. Go verifies the server's certificate if verify is nil.
func (d *dialer) openOnce(ctx context.Context, addr, serverName string, tcp dialTCP, verify verifier) (raw net.Conn, err error) {
	if d.socket {
		raw, err = new(net.Dialer).DialContext(ctx, "unix", addr)
	} else {
		raw, err = tcp(ctx, addr)
	}
	if err != nil || !d.tls {
		return raw, err
	}
	config, err := d.secrets.tlsConfig(serverName)
	if err == nil {
		config.InsecureSkipVerify, config.VerifyConnection = verify != nil, verify
		conn := tls.Client(raw, config)
		if err = conn.HandshakeContext(ctx); err == nil {
			return tlsConn{conn, raw.(syscall.Conn)}, nil
		}
		if refused := (*tls.CertificateVerificationError)(nil); errors.As(err, &refused) {
			err = d.secrets.explainRefusal(refused)
		} else {
			err = fmt.Errorf("the TLS handshake failed (does this port have TLS?): %w", err)
		}
	}
	_ = raw.Close()
	return nil, &net.OpError{Op: "dial", Net: raw.RemoteAddr().Network(), Addr: raw.RemoteAddr(), Err: err}
}

// tlsConn shows its socket to the pool of go-redis, which then drops an idle connection that the server has closed.
type tlsConn struct {
	net.Conn
	socket syscall.Conn
}

func (c tlsConn) SyscallConn() (syscall.RawConn, error) { return c.socket.SyscallConn() }

// handshake is a client hook. It retries and explains failed logins, and corrects the TLS ports that a Cluster client discovers.
type handshake struct {
	tls      bool
	password *secret
}

func (d *dialer) handshake() handshake { return handshake{tls: d.tls, password: d.secrets.password} }

func (handshake) DialHook(next redis.DialHook) redis.DialHook { return next }

func (handshake) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

func (h handshake) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		if shards, ok := cmd.(*redis.ClusterShardsCmd); ok && h.tls {
			defer useTLSPorts(shards)
		}
		if name := cmd.Name(); name != "hello" && name != "auth" {
			return next(ctx, cmd)
		}
		last := &cmd.Args()[len(cmd.Args())-1]
		password, ok := (*last).(string) // Without a password, HELLO ends with a number.
		if !ok {
			return h.explain(next(ctx, cmd))
		}
		return h.explain(h.password.trySpellings(password, func(p string) error {
			*last = p
			err := next(ctx, cmd)
			if redis.HasErrorPrefix(err, "unknown command") { // The server's error quotes the arguments, including the password.
				return refusal("ERR unknown command " + cmd.Name())
			}
			return err
		}))
	}
}

// useTLSPorts corrects the reply from which go-redis v9.24 learns the nodes of a Cluster. go-redis does not know that our Dialer uses TLS,
// so it would take each node's plain port. For a node without a plain port, it would take the port of the node that replied.
func useTLSPorts(reply *redis.ClusterShardsCmd) {
	for _, shard := range reply.Val() {
		for i, node := range shard.Nodes {
			shard.Nodes[i].Port = cmp.Or(node.TLSPort, node.Port)
		}
	}
}

// refusal is a Redis error whose text this package has replaced.
type refusal string

func (r refusal) Error() string { return string(r) }
func (refusal) RedisError()     {}

// explain adds the likely causes to err if the server has closed a new connection.
func (h handshake) explain(err error) error {
	if !errors.Is(err, io.EOF) && !errors.Is(err, syscall.ECONNRESET) && !errors.Is(err, syscall.EPIPE) {
		return err
	}
	want := "TLS (write rediss://)"
	if h.tls {
		want = "a client certificate"
	}
	why := fmt.Errorf("the server closed the connection at HELLO: it may want %s, or be a proxy that does not know HELLO or has no Redis behind it", want)
	// go-redis unwraps the error once, hence the extra wrapping. The Op "dial" tells callers that their command was not sent.
	return fmt.Errorf("%w", &net.OpError{Op: "dial", Err: why})
}
