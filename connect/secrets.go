package connect

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/textfile"
)

const sentinelPasswordSetting = "REDLOCK_SENTINEL_PASSWORD or connect.Config.SentinelPassword"

// secret is a password, a certificate or a key. It may come from a file whose content changes.
type secret struct {
	// setting names the secret in errors.
	setting string
	// path is empty unless the secret is in a file that can be read again.
	path string
	// last is the text that was read last, with the line breaks at its end.
	last atomic.Pointer[string]
	// isFile means that the text comes from a file or a pipe.
	isFile bool
}

// openSecret returns the secret in the file at path. If path is empty, the secret is text.
func openSecret(setting, path, text string) (_ *secret, err error) {
	s := &secret{setting: setting, isFile: path != ""}
	s.last.Store(&text)
	if path == "" {
		return s, nil
	}
	info, err := os.Stat(path)
	// Errors quote the path only if it exists or is absolute, because anything else may be the secret itself.
	if err == nil || filepath.IsAbs(path) {
		s.setting = fmt.Sprintf("%s is %q", setting, path)
	}
	if text, err = readSecret(path); err != nil {
		return nil, fmt.Errorf("%s: %w; give the name of a file that this process can read", s.setting, err)
	}
	if info != nil && info.Mode().IsRegular() { // A pipe cannot be read twice.
		s.path = path
	}
	return s, nil
}

func readSecret(path string) (string, error) {
	text, err := textfile.Read(path)
	if err == nil && withoutLineEnd(text) == "" {
		err = errors.New("the file is empty")
	}
	return text, err
}

func withoutLineEnd(text string) string { return strings.TrimRight(text, "\r\n") }

// read returns the current text, without the line breaks that end a file. While the file is missing or empty, it returns the last text
// that was read.
func (s *secret) read() string {
	if s.path != "" {
		if text, err := readSecret(s.path); err == nil {
			s.last.Store(&text)
		}
	}
	if s.isFile {
		return withoutLineEnd(*s.last.Load())
	}
	return *s.last.Load()
}

func (s *secret) isSet() bool { return *s.last.Load() != "" }

// readPEM reads a certificate or a key, and repairs its white space.
func (s *secret) readPEM() []byte { return []byte(textfile.TidyPEM(s.read())) }

// checkSize refuses a password that is too long. The error names the file, or textSetting if there is no file.
func (s *secret) checkSize(textSetting, file string) error {
	if file == "" {
		return checkPasswordSize(textSetting, s.read())
	}
	return checkPasswordSize(s.setting, s.read())
}

// secrets has the passwords and the TLS files of a Config.
type secrets struct {
	password, sentinelPassword, ca, cert, key *secret

	// caSetting names the setting of the CA file in errors, even if no file was given.
	caSetting string
}

func (c *Config) openSecrets() (_ *secrets, failed error) {
	if (c.CertFile == "") != (c.KeyFile == "") {
		stem := cmp.Or(c.sources["cert"], c.sources["key"], "connect.Config.CertFile")
		other := strings.NewReplacer("cert", "key", "key", "cert", "CERT", "KEY", "KEY", "CERT", "Cert", "Key").Replace(stem)
		return nil, fmt.Errorf("%s and %s must be set together: one of them is missing", stem, other)
	}
	open := func(setting, field, path, text string) *secret {
		s, err := openSecret(c.nameOf(setting, field), path, text)
		failed = errors.Join(failed, err)
		return s
	}
	s := &secrets{
		password:         open("password-file", "PasswordFile", c.PasswordFile, c.Password),
		sentinelPassword: open("sentinel-password-file", "SentinelPasswordFile", c.SentinelPasswordFile, c.SentinelPassword),
		ca:               open("ca", "CAFile", c.CAFile, ""),
		cert:             open("cert", "CertFile", c.CertFile, ""),
		key:              open("key", "KeyFile", c.KeyFile, ""),
		caSetting:        c.nameOfCA(),
	}
	if failed != nil {
		return nil, failed
	}
	_, failed = s.tlsConfig("")
	return s, errors.Join(failed,
		s.password.checkSize("REDLOCK_PASSWORD or connect.Config.Password", c.PasswordFile),
		s.sentinelPassword.checkSize(sentinelPasswordSetting, c.SentinelPasswordFile))
}

// nameOfCA names the setting of the CA file. If no file was given, it lists all ways to give the file.
func (c *Config) nameOfCA() string {
	if c.CAFile == "" {
		return "the flag that ends in -ca, REDLOCK_CA or connect.Config.CAFile"
	}
	return c.nameOf("ca", "CAFile")
}

func (s *secrets) tlsConfig(serverName string) (*tls.Config, error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: serverName}
	if s.ca.isSet() {
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM(s.ca.readPEM()) {
			return nil, fmt.Errorf("%s: the file has no certificate in PEM form, whose first line is -----BEGIN CERTIFICATE-----", s.ca.setting)
		}
	}
	if s.cert.isSet() {
		pair, err := tls.X509KeyPair(s.cert.readPEM(), s.key.readPEM())
		if err != nil {
			return nil, fmt.Errorf("%s, and %s: %w", s.cert.setting, s.key.setting, err)
		}
		c.Certificates = []tls.Certificate{pair}
	}
	return c, nil
}

// credentials returns the function that supplies the user and the password for each new connection to the address.
func (c *Config) credentials(a address, s *secrets) (func(context.Context) (string, string, error), error) {
	if c.Credentials != nil {
		return c.Credentials, nil
	}
	// Errors must not quote user, which is the password if the URL lacks its colon.
	user := cmp.Or(c.User, a.user)
	if user != "" && cmp.Or(s.password.read(), a.password) == "" { // The client would connect as the default user.
		return nil, errors.New("the Redis user has no password: give a password file or REDLOCK_PASSWORD; any text will do for a user with nopass")
	}
	return func(context.Context) (string, string, error) { return user, cmp.Or(s.password.read(), a.password), nil }, nil
}

// authenticateAtSentinel is called for each new connection. go-redis itself takes only a constant password for Sentinels.
func (s *secrets) authenticateAtSentinel(ctx context.Context, conn *redis.Conn) error {
	password := s.sentinelPassword.read()
	if password == "" || strings.Contains(conn.String(), "FailoverClient") { // FailoverClient is what go-redis calls the primary.
		return nil
	}
	err := s.sentinelPassword.trySpellings(password, func(p string) error { return conn.Hello(ctx, 3, "", p, "").Err() })
	if err != nil {
		giveUp(ctx, conn.Process)
	}
	if isUnknownCommand(err) {
		return unknownCommand("hello")
	}
	return err
}

// trySpellings authenticates with the trimmed password, because an editor or a shell may have left white space around it. If the server
// refuses, trySpellings tries the untrimmed password, and then the whole text of its file, because the server may have read the same Secret.
func (s *secret) trySpellings(password string, authenticate func(string) error) (err error) {
	spellings := []string{cmp.Or(textfile.Trim(password), password), password}
	if whole := *s.last.Load(); s.isFile && withoutLineEnd(whole) == password {
		spellings = append(spellings, whole)
	}
	for _, spelling := range slices.Compact(spellings) {
		if err = authenticate(spelling); !errors.As(err, new(redis.Error)) {
			break
		}
	}
	return err
}
