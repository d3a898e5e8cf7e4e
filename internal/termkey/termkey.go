// Package termkey has the key under which a context carries its term. With it, a package can ask for the term without importing Redis.
package termkey

import "context"

// Key is the key of a *candidate.Term.
type Key struct{}

// Term is the part of a *candidate.Term that IsWorking needs.
type Term interface{ IsWorking() bool }

// IsWorking reports whether ctx belongs to a term that lasts, and whose work has not been told to stop.
func IsWorking(ctx context.Context) bool {
	term, ok := ctx.Value(Key{}).(Term)
	return ok && term.IsWorking()
}
