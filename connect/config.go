package connect

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"maps"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/ndyakov/go-redlock/internal/textfile"
	"github.com/ndyakov/go-redlock/redlock"
)

// Config says how to reach Redis. Only Addresses is required.
type Config struct {
	// Addresses name one Redis, or an odd number of at least three independent ones for Redlock. An entry is host:port, a URL
	// such as rediss://user:password@host:6379/2, or a list of these separated by spaces or commas. The overview lists all forms.
	// There is no default, because a process that fell back to another Redis could become a second leader.
	Addresses []string

	// User and Password override those in a URL. PasswordFile overrides Password. The file is read for each new connection, so the
	// password can change without a restart. Default: those in the URL, or no login.
	User, Password, PasswordFile string

	// Credentials, if set, overrides User, Password and PasswordFile. It is called for each new connection: use it for IAM or
	// Entra ID tokens. It counts toward the command timeout, 500ms by default, so it should return a cached token. Its errors are logged,
	// and must not contain a token.
	Credentials func(context.Context) (user, password string, err error)

	// SentinelPassword is the Sentinels' own password. SentinelPasswordFile overrides it, and is read for each new
	// connection. Default: no Sentinel login.
	SentinelPassword, SentinelPasswordFile string

	// TLS connects with TLS 1.2 or later. A rediss:// URL and each of the next four fields imply it. Default: off.
	TLS bool

	// CAFile contains the trusted CA certificates; the default is the system's. If the server certificate has no
	// subject alternative name, CAFile must contain exactly that certificate, and no host name is checked. CertFile and KeyFile
	// contain the client certificate and key, if the server requires them. All are PEM, and are read for each new connection.
	CAFile, CertFile, KeyFile string

	// ServerName is the name in the server's certificate. The default is the host in the address, even for servers that a
	// Cluster or Sentinel reports by IP address.
	ServerName string

	// Manager configures the Manager. Its zero value suits one server that keeps every write. Any other Redis needs one of these
	// settings, and https://github.com/ndyakov/go-redlock/blob/main/docs/redis.md says which:
	//
	//   - Volatile, if Redis may lose data. The first term of an election then waits for one LeaseDuration, and epochs follow the
	//     clock.
	//   - AddressTTL, if a failover moves the host name to another server. After a leader crashes, the next one then waits longer,
	//     by this time and 5s.
	//   - Volatile and ReplicaAcks, for Sentinel or a Cluster. There is then no leader while too few replicas respond.
	//
	// Its OperationTimeout, 500ms by default, is how long a command waits for Redis. The clients wait for a late reply for 5s, or
	// for the OperationTimeout if that is longer.
	Manager redlock.Config

	// sources maps the name of a setting to the flag or variable that has set it.
	sources map[string]string
}

// setting is a field of a Config as a flag.Value.
type setting struct {
	name, kind, usage string
	get               func() string
	parse             func(string) error

	config *Config
	source string
}

func newSetting[T comparable](field *T, name, kind, usage string, parse func(string) (T, error)) *setting {
	return &setting{
		name: name, kind: kind, usage: usage,
		get:   func() string { return fmt.Sprint(*field) },
		parse: func(s string) (err error) { *field, err = parse(s); return err },
	}
}

func (c *Config) settings() []*setting {
	text := func(field *string, name, usage string) *setting {
		return newSetting(field, name, "string", usage, func(s string) (string, error) { return s, nil })
	}
	return []*setting{
		{name: "redis", kind: "stringArray", get: func() string { return "" }, parse: c.addAddresses,
			usage: "Redis `address`: host:port, redis://host:port/db, rediss://... (TLS), unix:///path, " +
				"redis-sentinel://host,host,host?master_name=NAME or redis-cluster://host,host; give three or more independent ones for Redlock"},
		text(&c.User, "user", "`name` of the Redis user"),
		text(&c.PasswordFile, "password-file", "`file` with the password; or set REDLOCK_PASSWORD"),
		text(&c.SentinelPasswordFile, "sentinel-password-file", "`file` with the Sentinels' own password; or set REDLOCK_SENTINEL_PASSWORD"),
		newSetting(&c.TLS, "tls", "bool", "connect to Redis with TLS; certificates and a server name imply it", strconv.ParseBool),
		text(&c.CAFile, "ca", "`file` with trusted CA certificates, or the server's own certificate if it has no subject alternative name (default: the system's)"),
		text(&c.CertFile, "cert", "`file` with the client certificate"),
		text(&c.KeyFile, "key", "`file` with the client certificate's key"),
		text(&c.ServerName, "server-name", "`name` in the server certificate, if it differs from the host name"),
		newSetting(&c.Manager.Volatile, "volatile", "bool",
			"Redis may lose its data: the first term on an empty Redis waits for one lease duration, and epochs follow the clock", strconv.ParseBool),
		newSetting(&c.Manager.AddressTTL, "address-ttl", "duration",
			"`duration` for which the address may still point to the old server after a failover: its DNS TTL; implies volatile", time.ParseDuration),
		newSetting(&c.Manager.NoHistory, "no-history", "bool", "do not store the last terms in Redis", strconv.ParseBool),
		newSetting(&c.Manager.ReplicaAcks, "replica-acks", "int", "`number` of replicas that must confirm each acquisition and renewal", strconv.Atoi),
		newSetting(&c.Manager.OperationTimeout, "timeout", "duration", "`duration` after which a Redis command times out", time.ParseDuration),
	}
}

// addAddresses leaves the parsing to Open: package flag would quote a bad value, with its password.
func (c *Config) addAddresses(list string) error {
	if c.sources["redis"] == "" {
		c.Addresses = nil // The first address from the user replaces the program's default.
	}
	c.Addresses = append(c.Addresses, list)
	return nil
}

func (s *setting) Set(value string) error {
	value = textfile.Trim(value)
	if s.parse(value) != nil {
		return textfile.Invalid(s.source, value, s.kind)
	}
	if s.config.sources == nil {
		s.config.sources = make(map[string]string)
	}
	s.config.sources[s.name] = s.source
	return nil
}

func (s *setting) String() string {
	if s.get == nil { // Package flag calls String on a zero value.
		return ""
	}
	return s.get()
}

func (s *setting) IsBoolFlag() bool { return s.kind == "bool" }

// Type implements the Value interface of package pflag.
func (s *setting) Type() string { return s.kind }

// BindFlags adds flags that default to c's fields. With the name "redis" they are --redis, --redis-user,
// --redis-password-file and so on; with "" they are --redis, --user, --password-file. For pflag, use AddGoFlagSet.
func (c *Config) BindFlags(flags *flag.FlagSet, name string) {
	for _, s := range c.settings() {
		full := strings.TrimPrefix(name+"-"+s.name, "-")
		if s.name == "redis" {
			full = cmp.Or(name, s.name)
		}
		s.config, s.source = c, "--"+full
		flags.Var(s, full, s.usage)
		if f := flags.Lookup(full); f.DefValue == "0s" { // Zero stands for the Manager's default, so the help hides it.
			f.DefValue = ""
		}
	}
}

// ReadEnvironment reads REDLOCK_REDIS, REDLOCK_USER, REDLOCK_PASSWORD_FILE and so on, as well as REDLOCK_PASSWORD and
// REDLOCK_SENTINEL_PASSWORD. It skips fields that a flag has set, so call it after parsing the flags.
func (c *Config) ReadEnvironment() error {
	c.sources = maps.Clone(c.sources) // c may be a copy that shares the map with its original.
	for _, s := range c.settings() {
		s.config, s.source = c, textfile.Variable(s.name)
		value, given := os.LookupEnv(s.source)
		if !given || c.sources[s.name] != "" || value == "" && s.name != "redis" {
			continue
		}
		if err := s.Set(value); err != nil {
			return err
		}
	}
	c.Password = cmp.Or(os.Getenv("REDLOCK_PASSWORD"), c.Password)
	c.SentinelPassword = cmp.Or(os.Getenv("REDLOCK_SENTINEL_PASSWORD"), c.SentinelPassword)
	return nil
}

// nameOf returns the flag, variable or field through which the user gave a setting.
func (c *Config) nameOf(setting, field string) string {
	return cmp.Or(c.sources[setting], "connect.Config."+field)
}

func (c *Config) checkAddressTTL(addresses []address) error {
	name, ttl := c.nameOf("address-ttl", "Manager.AddressTTL"), c.Manager.AddressTTL
	if ttl < 0 {
		return fmt.Errorf("%s is %v: it must not be negative", name, ttl)
	}
	for _, a := range addresses {
		if ttl > 0 && (a.cluster || a.master != "") {
			return fmt.Errorf("%s is %v, and %s is not a single server: remove the setting; "+
				"`redlock doctor` prints the flags for Sentinel or a Cluster", name, ttl, a)
		}
	}
	return nil
}

func (c *Config) addresses() (all []address, err error) {
	name := c.nameOf("redis", "Addresses")
	if len(c.Addresses) == 0 {
		return nil, fmt.Errorf("%s is empty: give the Redis address", name)
	}
	if err := checkNodeCount(len(c.Addresses)); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	for _, list := range c.Addresses {
		addresses, err := parseAddresses(list)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		// An empty list may come from an unset shell variable. Falling back to a default could elect a second leader.
		if len(addresses) == 0 {
			return nil, fmt.Errorf("%s is %q: there is no address in it; give one, or leave the setting out", name, list)
		}
		all = append(all, addresses...)
		if err := checkNodeCount(len(all)); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	return all, nil
}
