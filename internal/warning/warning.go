// Package warning tells a person what needs one, without flooding the log.
package warning

import (
	"context"
	"log/slog"
	"math"
	"sync"
	"time"
)

// Never is the time after which a message is repeated that should appear once.
const Never time.Duration = math.MaxInt64

// Log writes a message to slog's default logger, unless that logger has had it within repeatAfter. It is for programs that have given
// no logger.
func Log(repeatAfter time.Duration, message string, attrs ...slog.Attr) {
	if logger := slog.Default(); limitOf(logger).Claim(message, repeatAfter) {
		logger.LogAttrs(context.Background(), slog.LevelWarn, "redlock: "+message, attrs...)
	}
}

// ofDefault belongs to the process, as slog's default logger does. So a thousand elections or locks log no more than one.
var ofDefault struct {
	mu     sync.Mutex
	logger *slog.Logger
	limit  *Limit
}

func limitOf(logger *slog.Logger) *Limit {
	ofDefault.mu.Lock()
	defer ofDefault.mu.Unlock()
	if logger != ofDefault.logger {
		ofDefault.logger, ofDefault.limit = logger, new(Limit)
	}
	return ofDefault.limit
}

// Limit records when a logger last had each message. The zero value is ready, and safe for concurrent use.
type Limit struct {
	mu       sync.Mutex
	loggedAt map[string]time.Time
}

// Claim reports whether the message is due, and then counts it as logged.
func (l *Limit) Claim(message string, repeatAfter time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if at, wasLogged := l.loggedAt[message]; wasLogged && time.Since(at) < repeatAfter {
		return false
	}
	if l.loggedAt == nil {
		l.loggedAt = make(map[string]time.Time)
	}
	l.loggedAt[message] = time.Now()
	return true
}
