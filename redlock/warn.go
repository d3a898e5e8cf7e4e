package redlock

import (
	"log/slog"
	"time"

	"github.com/ndyakov/go-redlock/internal/warning"
)

// outageWarningDelay is how long attempts fail before Lock warns, so that a restart of Redis passes in silence.
const outageWarningDelay = 5 * time.Second

// warnOfOutage says why Lock waits, unless another holder is the reason. Its caller would otherwise see only a call that hangs.
func (l *Lock) warnOfOutage(failure *QuorumError, failingFor time.Duration) {
	message := "Redis is unavailable, so a lock cannot be acquired: check the address and the server"
	switch {
	case failure.refusesPassword():
		message = "Redis refuses this process, so a lock cannot be acquired: check the user and the password"
	case failingFor < outageWarningDelay:
		return
	}
	l.warn(message, "error", failure.Error())
}

// warnOfNesting warns if Lock has waited long for a Do of its own Manager. It may be inside that Do, with a context that does not
// show it.
func (l *Lock) warnOfNesting(waitingSince time.Time) {
	c := l.m.calls.find(l.key)
	if c == nil {
		return
	}
	if waited := min(time.Since(waitingSince), time.Since(c.began)); waited >= c.lock.opts.expiry/2 {
		l.warn("A lock waits for a Do of this process: if it was called inside that Do, both wait for ever, because locks are not reentrant",
			"waited", waited.Round(time.Second).String())
	}
}

// warn logs a message once a minute at most: to Config.Logger, or else to slog's default logger.
func (l *Lock) warn(message, name, value string) {
	switch m := l.m; {
	case m.cfg.Logger.IsZero():
		warning.Log(time.Minute, message, slog.String("key", l.key), slog.String(name, value))
	case m.warnings.Claim(message, time.Minute):
		m.logAside(m.cfg.Logger, message, "key", l.key, name, value)
	}
}
