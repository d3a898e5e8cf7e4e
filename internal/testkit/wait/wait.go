// Package wait polls for a condition, in tests that cannot use virtual time.
package wait

import (
	"testing"
	"time"
)

// Interval is the pause between two looks.
const Interval = 10 * time.Millisecond

// Until reports whether the condition comes to hold within the limit. It looks at least once.
func Until(limit time.Duration, holds func() bool) bool {
	for deadline := time.Now().Add(limit); !holds(); time.Sleep(Interval) {
		if time.Now().After(deadline) {
			return false
		}
	}
	return true
}

// For ends the test unless the condition comes to hold within the limit.
func For(tb testing.TB, limit time.Duration, what string, holds func() bool) {
	tb.Helper()
	if !Until(limit, holds) {
		tb.Fatalf("it did not happen within %v that %s", limit, what)
	}
}

// ForSuccess ends the test with the last error, unless try succeeds within the limit.
func ForSuccess(tb testing.TB, limit time.Duration, what string, try func() error) {
	tb.Helper()
	var err error
	succeeds := func() bool {
		err = try()
		return err == nil
	}
	if !Until(limit, succeeds) {
		tb.Fatalf("it did not happen within %v that %s: %v", limit, what, err)
	}
}
