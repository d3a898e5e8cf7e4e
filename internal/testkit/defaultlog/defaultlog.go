// Package defaultlog records what is written to the default logger of package slog.
package defaultlog

import (
	"log"
	"log/slog"
	"strings"
	"sync"
	"testing"
)

// Log has the lines so far. It is safe for concurrent use.
type Log struct {
	tb   testing.TB
	mu   sync.Mutex
	text strings.Builder
}

// Record replaces the default logger until the test ends. The test must not be parallel.
func Record(tb testing.TB) *Log {
	logger, output, flags := slog.Default(), log.Writer(), log.Flags()
	tb.Cleanup(func() {
		slog.SetDefault(logger)
		log.SetOutput(output) // SetDefault has changed package log too.
		log.SetFlags(flags)
	})
	l := &Log{tb: tb}
	slog.SetDefault(slog.New(slog.NewTextHandler(l, nil)))
	return l
}

func (l *Log) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(line)
}

// Has reports whether a line contains part.
func (l *Log) Has(part string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Contains(l.text.String(), part)
}

// Want fails the test unless exactly n lines contain part. Every line contains "".
func (l *Log) Want(n int, part string) {
	l.tb.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	found := 0
	for line := range strings.Lines(l.text.String()) {
		if strings.Contains(line, part) {
			found++
		}
	}
	if found != n {
		l.tb.Errorf("%d lines contain %q, want %d:\n%s", found, part, n, &l.text)
	}
}
