// Package orlease has the rule of OrLease: it decides what a candidate does next. It does no I/O and reads no clock.
//
// The Kubernetes Lease decides who leads, and a term begins with it alone. The leader then stores a copy of its term in Redis, and
// marks the Lease: it writes a much longer duration, and the name of the server that has the copy. From then on the term also lasts
// while that copy does, but no longer than the duration on the Lease. So whoever honours that duration, as client-go does, never
// becomes a second leader.
//
// A follower needs to wait only for the usual LeaseDuration if it knows that the copy has ended. It learns that by a vacancy check:
// it acquires the copy's key on the marked server, and releases the key at once.
//
// docs/design/or-lease.md has the argument, and test/model/twostores checks it.
package orlease
