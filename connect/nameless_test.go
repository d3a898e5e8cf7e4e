package connect

import (
	"flag"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// dialWith returns a function that opens and closes a connection, always with the same dialer.
func dialWith(t *testing.T, c Config) func(addr string) error {
	t.Helper()
	s, err := c.openSecrets()
	must.Succeed(t, err)
	d := &dialer{address: address{tls: true}, secrets: s, serverName: c.ServerName, timeout: time.Minute}
	return func(addr string) error {
		conn, err := d.dial(t.Context(), "tcp", addr)
		if err == nil {
			_ = conn.Close()
		}
		return err
	}
}

func TestServerMustHaveTheKeyOfANamelessCertificate(t *testing.T) {
	t.Parallel()
	nameless := newCertificate(t, nil)
	addr, _ := serveHandshakes(t, &certificate{nameless.Certificate, newCertificate(t, nil).key})
	err := dialWith(t, Config{CAFile: write(t, pemOf(nameless))})(addr)
	if err == nil || !strings.Contains(err.Error(), "invalid signature") {
		t.Error(err)
	}
}

func TestNamelessCertificateCostsOneMoreHandshakeAndEachHasSNI(t *testing.T) {
	t.Parallel()
	const connections, serverName = 3, "redis.invalid"
	nameless := newCertificate(t, nil)
	addr, names := serveHandshakes(t, nameless)
	dial := dialWith(t, Config{CAFile: write(t, pemOf(nameless)), ServerName: serverName})
	for range connections {
		must.Succeed(t, dial(addr))
	}
	if len(names) != connections+1 {
		t.Errorf("%d connections took %d handshakes", connections, len(names))
	}
	for range len(names) {
		if name := <-names; name != serverName {
			t.Errorf("the SNI is %q", name)
		}
	}
}

func TestRefusalOfANamelessCertificateNamesTheSetting(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t, withTLS(t)...)
	showChain(t, s, newCertificate(t, nil))
	other := write(t, pemOf(newCertificate(t, nil)))
	var byFlag Config
	flags := flag.NewFlagSet("", flag.ContinueOnError)
	byFlag.BindFlags(flags, "redis")
	must.Succeed(t, flags.Parse([]string{"--redis-ca", other}))
	for setting, c := range map[string]Config{
		"--redis-ca":                            byFlag,
		"connect.Config.CAFile":                 {CAFile: other},
		"the flag that ends in -ca, REDLOCK_CA": {TLS: true},
	} {
		err := tryLock(t, open(t, c, s.Addr()))
		if err == nil || !strings.Contains(err.Error(), "give the file as "+setting) {
			t.Errorf("%v, want %s", err, setting)
		}
	}
}

func TestNamelessCertificateCanBeRotated(t *testing.T) {
	t.Parallel()
	old, next := newCertificate(t, nil), newCertificate(t, nil)
	s := redistest.Start(t, withTLS(t)...)
	c := Config{CAFile: write(t, pemOf(old))}
	showChain(t, s, old)
	conn := open(t, c, s.Addr())
	reconnect := func() error {
		must.Succeed(t, s.Client().ClientKillByFilter(t.Context(), "TYPE", "normal").Err())
		return tryLock(t, conn)
	}
	must.Succeed(t, reconnect())

	showChain(t, s, next)
	if reconnect() == nil {
		t.Error("the next certificate is accepted before it is in the file")
	}
	must.Succeed(t, os.WriteFile(c.CAFile, []byte(strings.ReplaceAll(pemOf(next), "\n", "\r")), 0o600))
	must.Succeed(t, reconnect())

	showChain(t, s, old)
	if reconnect() == nil {
		t.Error("the old certificate is accepted after it has left the file")
	}
}

func TestSentinelAndPrimaryMayHaveNamelessCertificates(t *testing.T) {
	t.Parallel()
	ofSentinel, ofPrimary := newCertificate(t, nil), newCertificate(t, nil)
	primary := redistest.Start(t, withTLS(t)...)
	showChain(t, primary, ofPrimary)
	addr := redistest.StartSentinelWithTLS(t, "main", primary, write(t, pemOf(ofSentinel)), ofSentinel.keyFile(t))
	c := Config{CAFile: write(t, pemOf(ofSentinel, ofPrimary))}
	must.Succeed(t, tryLock(t, open(t, c, "rediss-sentinel://"+addr+"?master_name=main")))
}
