// Package wait polls for a condition, in tests that cannot use virtual time.
package wait

import (
	"testing"
	"time"
)

// Timeout is the limit for everything that must happen in real time. Only a failing test waits for it, so it allows for a very busy
// machine. It is longer than a default lease: a test that must tell a release from an expiry needs a longer lease.
const Timeout = time.Minute

// Interval is the pause between two looks.
const Interval = 10 * time.Millisecond

// Until reports whether the condition comes to hold within the limit. It gives up only after a look that began past the limit,
// because a busy machine can interrupt a look for long.
func Until(limit time.Duration, holds func() bool) bool {
	for deadline := time.Now().Add(limit); ; time.Sleep(Interval) {
		isLate := time.Now().After(deadline)
		if holds() {
			return true
		}
		if isLate {
			return false
		}
	}
}

// For ends the test unless the condition comes to hold within Timeout.
func For(tb testing.TB, what string, holds func() bool) {
	tb.Helper()
	Within(tb, Timeout, what, holds)
}

// Within is For with another limit. Use it only if the limit is what the test shows, or if Timeout is too short.
func Within(tb testing.TB, limit time.Duration, what string, holds func() bool) {
	tb.Helper()
	if !Until(limit, holds) {
		tb.Fatalf("it did not happen within %v that %s", limit, what)
	}
}

// ForSuccess ends the test with the last error, unless try succeeds within Timeout.
func ForSuccess(tb testing.TB, what string, try func() error) {
	tb.Helper()
	var err error
	succeeds := func() bool {
		err = try()
		return err == nil
	}
	if !Until(Timeout, succeeds) {
		tb.Fatalf("it did not happen within %v that %s: %v", Timeout, what, err)
	}
}
