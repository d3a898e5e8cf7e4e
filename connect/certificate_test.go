package connect

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// certificate is one for a server, with its key.
type certificate struct {
	*x509.Certificate
	key *ecdsa.PrivateKey
}

// newCertificate returns a certificate that is nameless unless a change names it. Without a signer it signs itself. It is marked
// as an authority, as those of "openssl req -x509" are.
func newCertificate(t *testing.T, signer *certificate, changes ...func(*x509.Certificate)) *certificate {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must.Succeed(t, err)
	c := &certificate{key: key, Certificate: &x509.Certificate{
		Subject:   pkix.Name{CommonName: "redis"},
		NotBefore: time.Now().Add(-2 * time.Hour), NotAfter: time.Now().Add(time.Hour),
		IsCA: true, BasicConstraintsValid: true,
	}}
	for _, change := range changes {
		change(c.Certificate)
	}
	if signer == nil {
		signer = c
	}
	der, err := x509.CreateCertificate(rand.Reader, c.Certificate, signer.Certificate, key.Public(), signer.key)
	must.Succeed(t, err)
	c.Certificate, err = x509.ParseCertificate(der)
	must.Succeed(t, err)
	return c
}

func forLoopback(c *x509.Certificate) { c.IPAddresses = []net.IP{net.IPv4(127, 0, 0, 1)} }

func pemOf(certificates ...*certificate) (text string) {
	for _, c := range certificates {
		text += string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw}))
	}
	return text
}

func (c *certificate) keyFile(t *testing.T) string {
	t.Helper()
	der, err := x509.MarshalECPrivateKey(c.key)
	must.Succeed(t, err)
	return write(t, string(pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der})))
}

// withTLS starts servers that ask for no certificate of the client.
func withTLS(t *testing.T) []redistest.Option {
	return []redistest.Option{redistest.WithTLS(redistest.NewCertificates(t)), redistest.WithArgs("--tls-auth-clients", "no")}
}

// showChain makes s send chain to new connections. The test's own connection to s stays open.
func showChain(t *testing.T, s *redistest.Server, chain ...*certificate) {
	t.Helper()
	certFile, keyFile := write(t, pemOf(chain...)), chain[0].keyFile(t)
	must.Succeed(t, s.Client().Do(t.Context(), "CONFIG", "SET", "tls-cert-file", certFile, "tls-key-file", keyFile).Err())
}

// serveHandshakes starts a server that only shakes hands, for what Redis cannot show. The channel gets the SNI of each handshake.
func serveHandshakes(t *testing.T, c *certificate) (addr string, names <-chan string) {
	t.Helper()
	asked := make(chan string, 10)
	listener, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		asked <- hello.ServerName
		return &tls.Certificate{Certificate: [][]byte{c.Raw}, PrivateKey: c.key}, nil
	}})
	must.Succeed(t, err)
	var serving sync.WaitGroup
	serving.Go(func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			_ = conn.(*tls.Conn).HandshakeContext(t.Context())
			_ = conn.Close()
		}
	})
	t.Cleanup(func() { _ = listener.Close(); serving.Wait() })
	return listener.Addr().String(), asked
}
