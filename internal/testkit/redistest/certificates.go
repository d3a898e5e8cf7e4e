package redistest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// Certificates are the certificates of one test: its own authority, one for the servers on the loopback address, and one for the
// clients.
type Certificates struct {
	tb     testing.TB
	dir    string
	client *tls.Config

	authority *x509.Certificate
	key       *ecdsa.PrivateKey // of the authority
	serial    int64
}

// certificateLife is the validity of a certificate, longer than any test runs.
const certificateLife = 24 * time.Hour

// NewCertificates creates certificates in a folder of the test.
func NewCertificates(tb testing.TB) *Certificates {
	tb.Helper()
	c := &Certificates{tb: tb, dir: tb.TempDir()}
	ca := c.template("go-redlock tests")
	ca.IsCA, ca.BasicConstraintsValid, ca.KeyUsage = true, true, x509.KeyUsageCertSign
	c.key, c.authority = c.newKey(), ca // which signs itself
	der := c.sign(ca, c.key)
	c.authority = c.parse(der)
	c.write("ca.crt", "CERTIFICATE", der)

	server := c.template("server")
	server.IPAddresses = []net.IP{net.ParseIP(loopback)}
	c.issue("server", server)
	client := c.issue("client", c.template("client"))

	roots := x509.NewCertPool()
	roots.AddCert(c.authority)
	c.client = &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots, Certificates: []tls.Certificate{client}}
	return c
}

// NameServer replaces the IP in the certificate of servers that start later by a host name.
func (c *Certificates) NameServer(host string) {
	server := c.template("server")
	server.DNSNames = []string{host}
	c.issue("server", server)
	c.client.ServerName = host
}

// ClientConfig returns the TLS configuration of a client.
func (c *Certificates) ClientConfig() *tls.Config { return c.client.Clone() }

// ClientFiles returns the same as PEM files, for other programs.
func (c *Certificates) ClientFiles() (ca, cert, key string) {
	return filepath.Join(c.dir, "ca.crt"), filepath.Join(c.dir, "client.crt"), filepath.Join(c.dir, "client.key")
}

// serverArgs are the TLS options of a redis-server, and of its connections to others.
func (c *Certificates) serverArgs() []string {
	return []string{
		"--tls-ca-cert-file", filepath.Join(c.dir, "ca.crt"),
		"--tls-cert-file", filepath.Join(c.dir, "server.crt"),
		"--tls-key-file", filepath.Join(c.dir, "server.key"),
		"--tls-replication", "yes", "--tls-cluster", "yes",
	}
}

// template is a certificate for servers and clients, because a replica is a client of its primary.
func (c *Certificates) template(name string) *x509.Certificate {
	c.serial++
	return &x509.Certificate{
		SerialNumber: big.NewInt(c.serial),
		Subject:      pkix.Name{CommonName: name},
		NotBefore:    time.Now().Add(-time.Hour),
		NotAfter:     time.Now().Add(certificateLife),
		KeyUsage:     x509.KeyUsageDigitalSignature,
		ExtKeyUsage:  []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
}

// issue writes name.crt and name.key, and returns both.
func (c *Certificates) issue(name string, template *x509.Certificate) tls.Certificate {
	c.tb.Helper()
	key := c.newKey()
	der := c.sign(template, key)
	private, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		c.tb.Fatalf("cannot make a certificate: %v", err)
	}
	c.write(name+".crt", "CERTIFICATE", der)
	c.write(name+".key", "EC PRIVATE KEY", private)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}

func (c *Certificates) newKey() *ecdsa.PrivateKey {
	c.tb.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		c.tb.Fatalf("cannot make a key: %v", err)
	}
	return key
}

func (c *Certificates) sign(template *x509.Certificate, key *ecdsa.PrivateKey) []byte {
	c.tb.Helper()
	der, err := x509.CreateCertificate(rand.Reader, template, c.authority, key.Public(), c.key)
	if err != nil {
		c.tb.Fatalf("cannot make a certificate: %v", err)
	}
	return der
}

func (c *Certificates) parse(der []byte) *x509.Certificate {
	c.tb.Helper()
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		c.tb.Fatalf("cannot make a certificate: %v", err)
	}
	return cert
}

func (c *Certificates) write(file, kind string, der []byte) {
	c.tb.Helper()
	block := pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
	if err := os.WriteFile(filepath.Join(c.dir, file), block, 0o600); err != nil {
		c.tb.Fatal(err)
	}
}
