//go:build long || !race

package connect

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

func TestOnlyANamelessCertificateFromTheFileNeedsNoName(t *testing.T) {
	t.Parallel()
	var (
		nameless  = newCertificate(t, nil)
		authority = newCertificate(t, nil, func(c *x509.Certificate) { c.Subject.CommonName = "authority" })
		issued    = newCertificate(t, authority, func(c *x509.Certificate) { c.IsCA = false })
		stranger  = newCertificate(t, nil, func(c *x509.Certificate) { c.Subject.CommonName = "stranger" })
		foreign   = newCertificate(t, stranger)
		misnamed  = newCertificate(t, nil, func(c *x509.Certificate) { c.DNSNames = []string{"other.invalid"} })
		mailbox   = newCertificate(t, nil, func(c *x509.Certificate) { c.EmailAddresses = []string{"redis@other.invalid"} })
		expired   = newCertificate(t, nil, func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Hour) })
		early     = newCertificate(t, nil, func(c *x509.Certificate) { c.NotBefore = time.Now().Add(time.Hour / 2) })
		ofClient  = newCertificate(t, nil, func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth} })
	)
	const trustIt, replaceIt = "to trust exactly this one", "give the server a valid one"
	config := Config{CAFile: write(t, pemOf(authority, nameless, foreign, misnamed, mailbox, expired, early, ofClient))}
	trusted, s := redistest.Start(t, withTLS(t)...), redistest.Start(t, withTLS(t)...)
	showChain(t, trusted, nameless)
	for name, c := range map[string]struct {
		chain           []*certificate
		refusal, remedy string
	}{
		"in the file":                      {chain: []*certificate{nameless}},
		"in the file, with a chain":        {chain: []*certificate{foreign, stranger}},
		"the right name":                   {chain: []*certificate{newCertificate(t, authority, forLoopback)}},
		"the same subject":                 {[]*certificate{newCertificate(t, nil)}, "any IP SANs", trustIt},
		"signed by one in the file":        {[]*certificate{issued, authority}, "any IP SANs", trustIt},
		"followed by one in the file":      {[]*certificate{stranger, nameless}, "any IP SANs", trustIt},
		"expired":                          {[]*certificate{expired}, "has expired", replaceIt},
		"not yet valid":                    {[]*certificate{early}, "not yet valid", replaceIt},
		"only for clients":                 {[]*certificate{ofClient}, "key usage", replaceIt},
		"a wrong name":                     {[]*certificate{misnamed}, "any IP SANs", ""},
		"a name that is not for hosts":     {[]*certificate{mailbox}, "any IP SANs", ""},
		"the right name, signed by itself": {[]*certificate{newCertificate(t, nil, forLoopback)}, "unknown authority", ""},
	} {
		t.Run(name, func(t *testing.T) {
			showChain(t, s, c.chain...)
			fresh, expectingNameless := dialWith(t, config), dialWith(t, config)
			must.Succeed(t, expectingNameless(trusted.Addr()))
			for _, err := range []error{fresh(s.Addr()), expectingNameless(s.Addr())} {
				if c.refusal == "" {
					must.Succeed(t, err)
					continue
				}
				if !errors.As(err, new(*tls.CertificateVerificationError)) || !strings.Contains(err.Error(), c.refusal) {
					t.Fatalf("%v, want %s", err, c.refusal)
				}
				_, remedy, _ := strings.Cut(err.Error(), "has no subject alternative name: ")
				if remedy, _, _ = strings.Cut(remedy, ", save"); remedy != c.remedy {
					t.Errorf("%v, want the remedy %q", err, c.remedy)
				}
			}
		})
	}
}

func TestEachNodeOfAClusterMayHaveANamelessCertificate(t *testing.T) {
	t.Parallel()
	// On a busy machine the TLS handshakes between the servers take longer than the usual second, and the Cluster never forms.
	patient := redistest.WithArgs("--cluster-node-timeout", "15000")
	cluster := redistest.StartCluster(t, append(withTLS(t), patient)...)
	var all []*certificate
	for i, s := range cluster.Servers() {
		all = append(all, newCertificate(t, nil))
		showChain(t, s, all[i])
	}
	conn := open(t, Config{CAFile: write(t, pemOf(all...))}, "rediss-cluster://"+cluster.Addrs()[0])
	for _, key := range []string{"b", "c", "a"} { // one on each master
		must.Succeed(t, conn.NewLock(key).TryLock(t.Context()))
	}
}
