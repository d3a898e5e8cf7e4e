package candidate

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"os"
	"strings"
	"time"
)

// The durations of an election are those of controller-runtime and of Kubernetes' own components.
const (
	DefaultLeaseDuration = 15 * time.Second
	DefaultRenewDeadline = 10 * time.Second
	DefaultRetryPeriod   = 2 * time.Second
)

// DefaultJobLeaseDuration is longer, because a run that loses its lease is repeated, and nobody waits for a quick takeover.
const DefaultJobLeaseDuration = 30 * time.Second

// DefaultDurations replaces zeros by the defaults, or by the same proportions where those do not fit.
func DefaultDurations(lease, renewDeadline, retryPeriod *time.Duration) {
	*lease = cmp.Or(*lease, DefaultLeaseDuration)
	short := *renewDeadline == 0 && *lease <= DefaultRenewDeadline
	if short {
		*renewDeadline = *lease * 2 / 3
	}
	*renewDeadline = cmp.Or(*renewDeadline, DefaultRenewDeadline)
	if short || *renewDeadline <= DefaultRetryPeriod*6/5 { // client-go needs a RenewDeadline above 1.2 RetryPeriods.
		*retryPeriod = cmp.Or(*retryPeriod, *renewDeadline/5)
	}
	*retryPeriod = cmp.Or(*retryPeriod, DefaultRetryPeriod)
}

// ProportionalRetryPeriod returns the RetryPeriod that is to lease as the defaults are to each other.
func ProportionalRetryPeriod(lease time.Duration) time.Duration { return lease * 2 / 15 }

// DefaultIdentity returns a new hostname_uuid, as most users of client-go have it.
func DefaultIdentity() string {
	var b [16]byte
	rand.Read(b[:])
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80 // These bits make a UUID of version 4 (RFC 9562).
	return onThisHost(fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:]))
}

// DefaultJobIdentity returns the identity of jobs and of redlock run: the host, and eight random letters.
func DefaultJobIdentity() string { return onThisHost(strings.ToLower(rand.Text()[:8])) }

// onThisHost returns an identity that a handover to the name of the host matches.
func onThisHost(random string) string {
	host, _ := os.Hostname() // The identity is unique even without a host name.
	return host + "_" + random
}
