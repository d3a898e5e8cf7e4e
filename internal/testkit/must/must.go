// Package must ends a test at an error that it does not expect.
package must

import "testing"

// Succeed ends the test if err is not nil.
func Succeed(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

// Get returns the value of a call, and panics if the call has failed. Go allows no testing.TB beside the two results of a call.
func Get[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
