package connect

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/pflag"
)

const redisVariable = "REDLOCK_REDIS" // for --redis

// Environment variables without a flag, because flags are visible in the process list.
const (
	passwordVariable         = "REDLOCK_PASSWORD"
	sentinelPasswordVariable = "REDLOCK_SENTINEL_PASSWORD"
)

// Flags are the flags for the connection to Redis.
type Flags struct {
	redis            []string
	embedded         bool
	user             string
	passwordFile     string
	sentinelPassword string // a file
	tls              bool
	ca, cert, key    string
	serverName       string
	timeout          time.Duration
	volatile         bool
	replicaAcks      int
}

// AddTo adds f to the flags of a command.
func (f *Flags) AddTo(flags *pflag.FlagSet) {
	flags.StringArrayVar(&f.redis, "redis", nil, "`address` of Redis: host:port, redis://host:port/db, rediss://... (TLS), "+
		"redis-sentinel://host,host,host?master_name=NAME or redis-cluster://host,host; give three or more independent ones for Redlock (default localhost:6379)")
	flags.BoolVar(&f.embedded, "embedded", false, "start a Redis in this process, for a first try")
	flags.StringVar(&f.user, "user", "", "`name` of the Redis user; the password comes from "+passwordVariable+" or --password-file")
	flags.StringVar(&f.passwordFile, "password-file", "", "`file` with the password")
	flags.StringVar(&f.sentinelPassword, "sentinel-password-file", "", "`file` with the password of the Sentinels themselves, or "+sentinelPasswordVariable)
	flags.BoolVar(&f.tls, "tls", false, "connect with TLS; --ca, --cert, --key and --server-name imply it")
	flags.StringVar(&f.ca, "ca", "", "`file` with the certificates that may sign the server's (default: the system's)")
	flags.StringVar(&f.cert, "cert", "", "`file` with the client's certificate")
	flags.StringVar(&f.key, "key", "", "`file` with the key of the client's certificate")
	flags.StringVar(&f.serverName, "server-name", "", "`name` in the server's certificate, if it is not the host of the address")
	flags.BoolVar(&f.volatile, "volatile", false, "Redis may lose its data: the first term on an empty Redis waits for one lease duration, and epochs follow the clock")
	flags.IntVar(&f.replicaAcks, "replica-acks", 0, "`number` of replicas that must confirm each acquisition and renewal")
	flags.DurationVar(&f.timeout, "timeout", 500*time.Millisecond, "timeout of one command that is sent to all nodes")
}

// addresses returns the nodes that the flags name.
func (f *Flags) addresses() ([]address, error) {
	var list []string
	for _, s := range f.redis {
		addresses := splitAddresses(s)
		if len(addresses) == 0 { // such as an unset variable of a shell: the default could elect a second leader
			return nil, fmt.Errorf("--redis is %q: there is no address in it", s)
		}
		list = append(list, addresses...)
	}
	if len(list) == 0 {
		if _, given := os.LookupEnv(redisVariable); given {
			return nil, fmt.Errorf("%s is empty: there is no address in it; unset it to use localhost", redisVariable)
		}
		list = []string{"localhost:" + redisPort}
	}
	password, err := secret(passwordVariable, "--password-file", f.passwordFile)
	if err != nil {
		return nil, err
	}
	addresses := make([]address, len(list))
	for i, s := range list {
		if addresses[i], err = parseAddress(s); err != nil {
			return nil, fmt.Errorf("--redis: %w", err)
		}
		if f.user != "" {
			addresses[i].user = f.user
		}
		if password != "" {
			addresses[i].password = password
		}
		if addresses[i].user != "" && addresses[i].password == "" { // the client would connect as the default user
			who := fmt.Sprintf("%q", f.user)
			if f.user == "" {
				who = "of the URL" // perhaps a password without its colon
			}
			return nil, fmt.Errorf("the Redis user %s has no password: set %s or --password-file; any text will do for a user with nopass", who, passwordVariable)
		}
	}
	return addresses, nil
}

// CheckCommandLine refuses a password on the command line, which every user of the machine can read. It is called before
// other sources have set the flags. They cannot set --redis if the command line has --embedded, and the other way round.
func (f *Flags) CheckCommandLine(flags *pflag.FlagSet) error {
	if f.embedded {
		flags.Lookup("redis").Changed = true
	} else if len(f.redis) > 0 {
		flags.Lookup("embedded").Changed = true
	}
	for _, list := range f.redis {
		for _, s := range splitAddresses(list) {
			if a, err := parseAddress(s); err == nil && a.password != "" {
				return fmt.Errorf("--redis has a password on the command line, where every user of this machine can read it: "+
					"use %s or --password-file, or give the URL in REDLOCK_REDIS", passwordVariable)
			}
		}
	}
	return nil
}

// PreferPasswordVariables keeps the configuration file from replacing a password from the environment. It is called before the file
// is read.
func (f *Flags) PreferPasswordVariables(flags *pflag.FlagSet) {
	for flag, variable := range map[string]string{"password-file": passwordVariable, "sentinel-password-file": sentinelPasswordVariable} {
		if os.Getenv(variable) != "" {
			flags.Lookup(flag).Changed = true
		}
	}
}

// secret returns a password from the environment or from a file, without the line's end.
func secret(variable, flag, file string) (string, error) {
	if file == "" {
		return os.Getenv(variable), nil
	}
	b, err := os.ReadFile(file)
	if err != nil {
		return "", fmt.Errorf("%s: %w", flag, err)
	}
	password := strings.TrimRight(string(b), "\r\n")
	if password == "" {
		return "", fmt.Errorf("%s is %q: the file is empty", flag, file)
	}
	return password, nil
}

// tlsConfig returns nil without TLS.
func (f *Flags) tlsConfig(wanted bool) (*tls.Config, error) {
	if !wanted && !f.tls && f.ca == "" && f.cert == "" && f.key == "" && f.serverName == "" {
		return nil, nil
	}
	c := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: f.serverName}
	if f.ca != "" {
		pem, err := os.ReadFile(f.ca)
		if err != nil {
			return nil, fmt.Errorf("--ca: %w", err)
		}
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("--ca is %q: the file has no certificate in PEM form", f.ca)
		}
	}
	if f.cert == "" && f.key == "" {
		return c, nil
	}
	if f.cert == "" || f.key == "" {
		return nil, errors.New("--cert and --key belong together: one of them is missing")
	}
	pair, err := tls.LoadX509KeyPair(f.cert, f.key)
	if err != nil {
		return nil, fmt.Errorf("--cert %q, --key %q: %w", f.cert, f.key, err)
	}
	c.Certificates = []tls.Certificate{pair}
	return c, nil
}
