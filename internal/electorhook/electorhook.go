// Package electorhook gives package redlockctrl a part of package resourcelock that is not for users.
package electorhook

import (
	"context"

	rl "k8s.io/client-go/tools/leaderelection/resourcelock"
)

// Lock is the lock of a controller-runtime manager.
type Lock interface {
	rl.Interface

	// HasProofOfDeath reports whether this process knows in which instance of a container it runs.
	HasProofOfDeath() bool

	// EndCrashedTerm uses a proof of death before the elector runs, which is only after the caches are filled.
	EndCrashedTerm(context.Context)
}

// ForManager takes a *resourcelock.Lock, and returns the lock for the elector of a controller-runtime manager. Package resourcelock
// sets it when the program starts.
var ForManager func(rl.Interface) Lock
