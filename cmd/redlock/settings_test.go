package main

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// prepared returns the shared flags after a command line was read.
func prepared(t *testing.T, args ...string) (*globals, error) {
	t.Helper()
	g := new(globals)
	root := newRootCommand(g)
	root.AddCommand(&cobra.Command{Use: "test", RunE: func(*cobra.Command, []string) error { return nil }})
	root.SetArgs(append([]string{"test"}, args...))
	return g, root.ExecuteContext(t.Context())
}

// open connects as a command line says, and closes the connection.
func open(t *testing.T, args ...string) error {
	t.Helper()
	g, err := prepared(t, args...)
	if err != nil {
		return err
	}
	c, err := g.open(t.Context())
	if err == nil {
		c.Close()
	}
	return err
}

func TestFlagsGoBeforeVariablesBeforeTheFile(t *testing.T) {
	config := write(t, "namespace: from-file\nlog-level: debug\nlog-format: json\n")
	t.Setenv("REDLOCK_CONFIG", config)
	t.Setenv("REDLOCK_NAMESPACE", "from-variable")
	t.Setenv("REDLOCK_LOG_LEVEL", "info")
	g, err := prepared(t, "--log-level", "error")
	if err != nil {
		t.Fatal(err)
	}
	if g.namespace != "from-variable" || g.logLevel != "error" || g.logFormat != "json" {
		t.Errorf("%+v", g)
	}
}

func TestCommandLineChoosesBetweenRedisAndEmbedded(t *testing.T) {
	t.Setenv("REDLOCK_REDIS", "127.0.0.1:1")
	if err := open(t, "--embedded"); err != nil {
		t.Error(err)
	}
	if err := open(t, "--embedded=false"); exit.Code(err) != exit.Unreachable {
		t.Errorf("without an embedded Redis, the one in REDLOCK_REDIS is not used: %v", err)
	}
	t.Setenv("REDLOCK_EMBEDDED", "true")
	if err := open(t, "--redis", "127.0.0.1:1"); exit.Code(err) != exit.Unreachable {
		t.Errorf("the Redis of --redis is not used: %v", err)
	}
}

func TestBadSettingsAreNamedAndNotQuoted(t *testing.T) {
	unsetTimeout(t) // The variable would override the files.
	for _, c := range []struct{ variable, value, file, want string }{
		{variable: "REDLOCK_TIMEOUT", value: "tulip", want: "REDLOCK_TIMEOUT"},
		{variable: "REDLOCK_REDIS", value: "redis://a:%tulip@b", want: "--redis"},
		{variable: "REDLOCK_TIMEOUT", value: "5", want: `REDLOCK_TIMEOUT is "5": write a number with a unit`},
		{variable: "REDLOCK_REDIS", value: "host:6379,password=tulip,ssl=False", want: "give the password separately"},
		{file: "user: a\ntls: true\nredis: tulip: b", want: "line 3"},
		{file: "user: a\n---\nnamespace: tulip", want: "several YAML documents"},
		{file: "tulip", want: "not a YAML object"},
		{file: "timeout: tulip", want: "timeout"},
		{file: "timeout: {tulip: 1}", want: "timeout"},
		{file: "namespace: no", want: "in quotes"},      // false
		{file: "namespace: 1000000", want: "in quotes"}, // 1e+06
		{file: "redis: [a, 6379]", want: "in quotes"},
		{file: "names: tulip", want: `no setting "names"`},
		{file: "config: tulip", want: `no setting "config"`},
		{file: "redis: [a, b]", want: "odd number"},
		{file: "redis: []", want: "redis has an invalid value"},
		{variable: "REDLOCK_REDIS", value: "", want: "no address"},
		{variable: "REDLOCK_REDIS", value: "redis://tulip@b", want: "no password"},
	} {
		args := []string{"watch", "x"}
		if c.file != "" {
			args = append(args, "--config", write(t, c.file))
		}
		t.Run(c.variable+c.file, func(t *testing.T) {
			if c.variable != "" {
				t.Setenv(c.variable, c.value)
			}
			wantFailure(t, args, exit.Usage, c.want)
			if _, _, stderr := runLine(t, args...); strings.Contains(stderr, "tulip") {
				t.Errorf("it repeats the value: %s", stderr)
			}
		})
	}
}

// TestPasswordsComeFromAFileOrTheEnvironment connects to a server that wants one.
func TestPasswordsComeFromAFileOrTheEnvironment(t *testing.T) {
	s := redistest.Start(t, redistest.WithArgs("--requirepass", "tul/ip"))
	for name, c := range map[string]struct{ variable, value, flag string }{
		"PasswordFile":     {flag: "--password-file=" + write(t, "tul/ip\n")},
		"PasswordVariable": {variable: "REDLOCK_PASSWORD", value: "tul/ip"},
		"VariableAndFile":  {variable: "REDLOCK_PASSWORD", value: "tul/ip", flag: "--config=" + write(t, "password-file: "+write(t, "old"))},
		"URLInVariable":    {variable: "REDLOCK_REDIS", value: "redis://:tul%2Fip@" + s.Addr()},
		"URLInConfig":      {flag: "--config=" + write(t, "redis: redis://:tul%2Fip@"+s.Addr())},
	} {
		t.Run(name, func(t *testing.T) {
			var args []string
			if c.flag != "" {
				args = append(args, c.flag)
			}
			if c.variable != "" {
				t.Setenv(c.variable, c.value)
			}
			if !strings.HasPrefix(name, "URL") {
				args = append(args, "--redis", s.Addr())
			}
			if err := open(t, args...); err != nil {
				t.Error(err)
			}
		})
	}
	err := open(t, "--redis", s.Addr(), "--password-file", write(t, "wrong"))
	if exit.Code(err) != exit.Unreachable || !strings.Contains(err.Error(), "WRONGPASS") || strings.Contains(err.Error(), ": wrong") {
		t.Errorf("with another password: %v", err)
	}
}

func TestTLSFlagsReachAServerThatWantsACertificate(t *testing.T) {
	certificates := redistest.NewCertificates(t)
	s := redistest.Start(t, redistest.WithTLS(certificates))
	ca, cert, key := certificates.ClientFiles()
	for _, c := range []struct {
		args string
		code int
	}{
		{"--redis " + s.Addr() + " --ca " + ca + " --cert " + cert + " --key " + key, exit.OK},
		{"--redis rediss://" + s.Addr() + " --ca " + ca + " --cert " + cert + " --key " + key + " --server-name 127.0.0.1", exit.OK},
		{"--redis " + s.Addr() + " --ca " + ca, exit.Unreachable},
		{"--redis " + s.Addr() + " --tls", exit.Unreachable},
		{"--redis " + s.Addr(), exit.Unreachable},
		{"--redis " + s.Addr() + " --ca " + key, exit.Usage},
		{"--redis " + s.Addr() + " --cert " + cert, exit.Usage},
		{"--redis " + s.Addr() + " --cert " + cert + " --key " + cert, exit.Usage},
	} {
		if err := open(t, strings.Fields(c.args)...); exit.Code(err) != c.code {
			t.Errorf("%s: exit code %d, want %d: %v", c.args, exit.Code(err), c.code, err)
		}
	}
}
