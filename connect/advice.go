package connect

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/wire"
)

// errUnknownMaster replaces a Sentinel's redis.Nil, which callers would mistake for the reply to their command. The Op "dial" tells them
// that the command was not sent.
var errUnknownMaster = &net.OpError{Op: "dial", Err: errors.New("unknown master name")}

// sentinelAdvisor adds the setting to change to errors that involve a Sentinel. It sends no commands, and is safe for concurrent use.
type sentinelAdvisor struct {
	address                         address
	addressSetting, passwordSetting string

	// mode is the server mode in the last reply to HELLO. It is nil until a HELLO has succeeded.
	mode atomic.Pointer[string]
}

func (c *Config) newSentinelAdvisor(a address) *sentinelAdvisor {
	password := "REDLOCK_SENTINEL_PASSWORD, the flag that ends in -sentinel-password-file, or connect.Config.SentinelPassword"
	if c.SentinelPasswordFile != "" {
		password = c.nameOf("sentinel-password-file", "SentinelPasswordFile")
	} else if c.SentinelPassword != "" {
		password = sentinelPasswordSetting
	}
	return &sentinelAdvisor{address: a, addressSetting: c.nameOf("redis", "Addresses"), passwordSetting: password}
}

func (s *sentinelAdvisor) recordHello(reply map[string]any) {
	mode, _ := reply["mode"].(string)
	s.mode.Store(&mode)
}

// explainDial explains why the Sentinels have not returned the primary's address, if a setting is the cause.
func (s *sentinelAdvisor) explainDial(err error) error {
	var joined interface{ Unwrap() []error }
	if !wire.IsFromSentinels(err) || !errors.As(err, &joined) {
		return err
	}
	failed, separator, advice := errors.New("cannot get the primary's address from Sentinel"), ":", ""
	for _, cause := range joined.Unwrap() {
		advice = cmp.Or(advice, s.adviceForLookup(cause))
		if errors.Is(cause, redis.Nil) {
			cause = errUnknownMaster
		}
		if !strings.Contains(failed.Error(), cause.Error()) { // The Sentinels usually fail in the same way.
			failed, separator = fmt.Errorf("%w%s %w", failed, separator, cause), ";"
		}
	}
	if advice == "" {
		return err
	}
	return wire.SettingError{Err: failed, Advice: advice}
}

// adviceForLookup returns the advice for the error of one Sentinel, or "".
func (s *sentinelAdvisor) adviceForLookup(err error) string {
	switch {
	case errors.Is(err, redis.Nil):
		return "set master_name in " + s.addressSetting + " to a name that SENTINEL MASTERS lists"
	case redis.HasErrorPrefix(err, "NOAUTH"):
		return "the Sentinels require their own password: set " + s.passwordSetting
	case redis.HasErrorPrefix(err, "WRONGPASS"):
		return "the Sentinel password is wrong: check " + s.passwordSetting
	case isUnknownCommand(err) && strings.Contains(err.Error(), "sentinel"):
		return fmt.Sprintf("this server is not a Sentinel: in %s, use the Sentinel port, usually %s, or write %s://host:port for a single server",
			s.addressSetting, sentinelPort, s.scheme())
	default:
		return ""
	}
}

// explainCommand explains the error of a command that was sent to a Sentinel instead of a data server.
func (s *sentinelAdvisor) explainCommand(cmd redis.Cmder, err error) error {
	if err == nil || s.address.master != "" {
		return err
	}
	var diagnosis string
	switch mode := s.mode.Load(); {
	case mode != nil && *mode == "sentinel":
		diagnosis = "this server is a Sentinel"
	case mode == nil && strings.HasSuffix(s.address.hosts[0], ":"+sentinelPort): // A server that rejects the login does not show its mode.
		diagnosis = "the login has failed, and port " + sentinelPort + " suggests a Sentinel"
	default:
		return err
	}
	switch {
	case errors.As(err, new(wire.SettingError)): // A step of the login has failed, and is explained already.
		return err
	case isUnknownCommand(err):
		err = unknownCommand(cmd.Name())
	case !redis.IsAuthError(err):
		return err
	}
	return wire.SettingError{Err: err, Advice: fmt.Sprintf("%s: set %s to %s-sentinel://%s?master_name=NAME",
		diagnosis, s.addressSetting, s.scheme(), s.address)}
}

func (s *sentinelAdvisor) scheme() string {
	if s.address.tls {
		return "rediss"
	}
	return schemeServer
}

func isUnknownCommand(err error) bool { return redis.HasErrorPrefix(err, "unknown command") }
