package connect

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"syscall"
	"time"
)

// errClosedAtHandshake lists the causes, because a server cannot send an error reply before the TLS handshake.
var errClosedAtHandshake = errors.New("the TLS handshake failed (does this port have TLS, or is the server at maxclients?)")

// dialer opens the connections to the servers of one address.
type dialer struct {
	address
	secrets    *secrets
	advisor    *sentinelAdvisor
	serverName string
	timeout    time.Duration
	// mustLookUp forbids the fallback to a remembered IP. See redlock.Config.AddressTTL.
	mustLookUp bool
	ips        knownIPs
	throttle   throttle

	// provider supplies the user and the password. providerFails means that its last call has failed.
	provider      func(context.Context) (user, password string, err error)
	providerFails atomic.Bool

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
		return d.openSocket(ctx, addr, d.timeout, d.ips.dialAfterLookup)
	}
	return d.openSocket(ctx, addr, d.timeout, d.ips.dial)
}

// openSocket returns a connection on which go-redis can log in. While logins at addr are throttled, the connection only repeats the last
// refusal. go-redis would log each error of a dial, and after many of them it would dial only once a second.
func (d *dialer) openSocket(ctx context.Context, addr string, timeout time.Duration, tcp dialTCP) (net.Conn, error) {
	if ctx.Err() == nil && (d.providerFails.Load() || d.throttle.isRefusing(addr)) {
		user, password, err := d.userAndPassword(ctx)
		if err != nil {
			return nil, err
		}
		current := credentials{user, password, d.secrets.sentinelPassword.read(), d.secrets.cert.read()}
		if refused := d.throttle.admit(addr, current); refused != nil {
			return failedSocket(refused), nil
		}
	}
	conn, err := d.open(ctx, addr, timeout, tcp)
	if err != nil {
		d.throttle.record(addr, err)
		return nil, err
	}
	idleLimit := maxIdleTime + d.timeout/2 // By then the reply has come, and the pool no longer uses the connection.
	return newSocket(conn, idleLimit, func(err error) { d.throttle.record(addr, err) }), nil
}

// userAndPassword is the credentials provider of a client.
func (d *dialer) userAndPassword(ctx context.Context) (user, password string, err error) {
	user, password, err = d.provider(ctx)
	d.providerFails.Store(err != nil)
	return user, password, err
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
			return &tlsConn{Conn: conn, socket: raw.(syscall.Conn)}, nil
		}
		if refused := (*tls.CertificateVerificationError)(nil); errors.As(err, &refused) {
			err = d.secrets.explainRefusal(refused)
		} else if isClosedByServer(err) {
			err = fmt.Errorf("%w: %w", errClosedAtHandshake, err)
		} else {
			err = fmt.Errorf("the TLS handshake failed (does this port have TLS?): %w", err)
		}
	}
	_ = raw.Close()
	return nil, &net.OpError{Op: "dial", Net: raw.RemoteAddr().Network(), Addr: raw.RemoteAddr(), Err: err}
}
