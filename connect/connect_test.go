package connect

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

func write(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	must.Succeed(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func open(t *testing.T, c Config, addresses ...string) *Connection {
	t.Helper()
	c.Addresses, c.Manager.OperationTimeout, c.Manager.Attempts = addresses, 5*time.Second, 1
	conn, err := Open(c)
	must.Succeed(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func tryLock(t *testing.T, c *Connection) error {
	return c.NewLock(redistest.Key(t)).TryLock(t.Context())
}

func TestPasswordsWorkAsPeopleSaveThem(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t)
	must.Succeed(t, s.Client().Do(t.Context(), "ACL", "SETUSER", "ann", "on", ">ab", ">with newline\n", ">crlf\r\n", ">space ", "~*", "+@all").Err())
	for name, c := range map[string]Config{
		"newline":                   {Password: "ab\n"},
		"newline at the server too": {Password: "with newline\n"},
		"file at the server too":    {PasswordFile: write(t, "with newline\n")},
		"CRLF at the server too":    {PasswordFile: write(t, "crlf\r\n")},
		"space before the newline":  {PasswordFile: write(t, "space \n")},
		"quotes":                    {Password: `"ab"`},
		"BOM and CRLF":              {PasswordFile: write(t, "\ufeffab\r\n")},
		"UTF-16":                    {PasswordFile: write(t, "\xff\xfea\x00b\x00\r\x00\n\x00")},
		"callback":                  {Credentials: func(context.Context) (string, string, error) { return "ann", "ab", nil }},
	} {
		c.User = "ann"
		if user, err := open(t, c, s.Addr()).Nodes[0].Client.Do(t.Context(), "ACL", "WHOAMI").Text(); user != "ann" {
			t.Errorf("%s: connected as %q: %v", name, user, err)
		}
	}
}

// Extend makes a single attempt, so the closed connections must cost nothing either.
func TestRotatedPasswordAndCertificatesCostNoLease(t *testing.T) {
	t.Parallel()
	old, next := redistest.NewCertificates(t), redistest.NewCertificates(t)
	s := redistest.Start(t, redistest.WithTLS(old))
	admin, ctx := s.Client(), t.Context()
	must.Succeed(t, admin.Do(ctx, "ACL", "SETUSER", "ann", "on", ">old", "~*", "+@all").Err())
	c := Config{User: "ann", PasswordFile: write(t, "old")}
	c.CAFile, c.CertFile, c.KeyFile = old.ClientFiles()
	lock := open(t, c, s.Addr()).NewLock("lease")
	must.Succeed(t, lock.TryLock(ctx))

	ca, _, _ := next.ClientFiles()
	dir := filepath.Dir(c.CAFile)
	must.Succeed(t, os.RemoveAll(dir))
	must.Succeed(t, os.CopyFS(dir, os.DirFS(filepath.Dir(ca))))
	must.Succeed(t, os.WriteFile(c.PasswordFile, []byte("new\n"), 0o600))
	must.Succeed(t, admin.ConfigSet(ctx, "tls-ca-cert-file", ca).Err()) // reloads all files
	must.Succeed(t, admin.Do(ctx, "ACL", "SETUSER", "ann", "resetpass", ">new").Err())
	if n := admin.ClientKillByFilter(ctx, "USER", "ann").Val(); n == 0 {
		t.Fatal("no connection was closed")
	}
	must.Succeed(t, lock.Extend(ctx, time.Minute))
	must.Succeed(t, lock.Unlock(ctx))
}

func TestSentinelPasswordIsReadForEachConnection(t *testing.T) {
	t.Parallel()
	d := redistest.StartSentinel(t)
	// The primary has another password, so it fails a client that sends it that of the Sentinels.
	must.Succeed(t, d.Primary().Client().Do(t.Context(), "ACL", "SETUSER", "default", ">primary").Err())
	c := Config{Password: "primary", SentinelPasswordFile: write(t, "old")}
	conn := open(t, c, "redis-sentinel://"+d.Addrs()[0]+"?master_name="+d.Name())
	must.Succeed(t, d.Sentinels()[0].Client().Do(t.Context(), "ACL", "SETUSER", "default", ">new").Err())
	if tryLock(t, conn) == nil {
		t.Fatal("the old password works")
	}
	must.Succeed(t, os.WriteFile(c.SentinelPasswordFile, []byte("new"), 0o600))
	must.Succeed(t, tryLock(t, conn))
}

func TestSentinelsAndPrimaryMayHaveTheLineBreakOfAPasswordFile(t *testing.T) {
	t.Parallel()
	d := redistest.StartSentinel(t)
	must.Succeed(t, d.Primary().Client().Do(t.Context(), "ACL", "SETUSER", "default", ">primary\n").Err())
	must.Succeed(t, d.Sentinels()[0].Client().Do(t.Context(), "ACL", "SETUSER", "default", ">sentinel\n").Err())
	c := Config{PasswordFile: write(t, "primary\n"), SentinelPasswordFile: write(t, "sentinel\n")}
	must.Succeed(t, tryLock(t, open(t, c, "redis-sentinel://"+d.Addrs()[0]+"?master_name="+d.Name())))
}

func TestClusterNodesAreVerifiedByTheGivenName(t *testing.T) {
	t.Parallel()
	certificates := redistest.NewCertificates(t)
	certificates.NameServer("localhost")
	s := redistest.Start(t, redistest.WithTLS(certificates))
	var c Config
	c.CAFile, c.CertFile, c.KeyFile = certificates.ClientFiles()
	for given, valid := range map[string]bool{"localhost": true, "other.invalid": false, s.Addr(): false} {
		dial := open(t, c, "rediss-cluster://"+given).Nodes[0].Client.(*redis.ClusterClient).Options().Dialer
		conn, err := dial(t.Context(), "tcp", s.Addr()) // as the node announces itself
		if err == nil {
			_ = conn.Close()
		}
		if (err == nil) != valid {
			t.Errorf("given %s: %v", given, err)
		}
	}
}

func TestUnixSocketWithADatabase(t *testing.T) {
	t.Parallel()
	socket := filepath.Join(t.TempDir(), "s")
	s := redistest.Start(t, redistest.WithArgs("--unixsocket", socket))
	must.Succeed(t, tryLock(t, open(t, Config{}, "unix://"+socket+"?db=1")))
	if keys := s.Client().Info(t.Context(), "keyspace").Val(); !strings.Contains(keys, "db1:keys=1") {
		t.Error(keys)
	}
}

func TestConnectionThatIsClosedAtOnceIsExplained(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t, redistest.WithTLS(redistest.NewCertificates(t)))
	err := tryLock(t, open(t, Config{}, s.Addr()))
	if err == nil || !strings.Contains(err.Error(), "rediss://") || !strings.Contains(err.Error(), "proxy that does not know HELLO") {
		t.Error(err)
	}
}

func TestFlagsGoBeforeVariablesBeforeFields(t *testing.T) {
	c := Config{Addresses: []string{"field"}, User: "field", ServerName: "field", Manager: redlock.Config{Volatile: true}}
	flags := flag.NewFlagSet("", flag.ContinueOnError)
	c.BindFlags(flags, "redis")
	t.Setenv("REDLOCK_REDIS", "variable")
	t.Setenv("REDLOCK_USER", "variable\r\n")
	t.Setenv("REDLOCK_VOLATILE", "true")
	must.Succeed(t, flags.Parse([]string{"--redis=a", "--redis=b", "--redis-volatile=false", "--redis-tls"}))
	must.Succeed(t, c.ReadEnvironment())
	if got := fmt.Sprintln(c.Addresses, c.User, c.ServerName, c.Manager.Volatile, c.TLS); got != "[a b] variable field false true\n" {
		t.Error(got)
	}
}

func TestBadSettingsAreNamed(t *testing.T) {
	for _, c := range []struct{ variable, value, want string }{
		{"REDLOCK_TIMEOUT", "5", `REDLOCK_TIMEOUT is "5": write a number with a unit`},
		{"REDLOCK_TLS", "tulip", "REDLOCK_TLS has an invalid value: write true or false"},
		{"REDLOCK_REDIS", "", "no address"},
		{"REDLOCK_REDIS", "host:6379,password=tulip,ssl=False", "REDLOCK_REDIS: part 2 of 3"},
		{"REDLOCK_PASSWORD_FILE", "tulip", "give the name of a file"},
		{"REDLOCK_CA", write(t, strings.Repeat("x", 1<<20+1)), "larger than 1 MiB"},
		{"REDLOCK_KEY", "tulip", "REDLOCK_KEY and REDLOCK_CERT"},
	} {
		t.Run(c.variable, func(t *testing.T) {
			t.Setenv(c.variable, c.value)
			config := Config{Addresses: []string{"127.0.0.1:1"}}
			err := config.ReadEnvironment()
			if err == nil {
				_, err = Open(config)
			}
			if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "tulip") {
				t.Errorf("%v, want %s", err, c.want)
			}
		})
	}
}
