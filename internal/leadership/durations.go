package leadership

import (
	"cmp"
	"time"
)

// DefaultDurations replaces zeros by client-go's 15s, 10s and 2s, or by the same proportions where those do not fit.
func DefaultDurations(lease, renewDeadline, retryPeriod *time.Duration) {
	*lease = cmp.Or(*lease, 15*time.Second)
	short := *renewDeadline == 0 && *lease <= 10*time.Second
	if short {
		*renewDeadline = *lease * 2 / 3
	}
	*renewDeadline = cmp.Or(*renewDeadline, 10*time.Second)
	if short || *renewDeadline <= 2400*time.Millisecond {
		*retryPeriod = cmp.Or(*retryPeriod, *renewDeadline/5)
	}
	*retryPeriod = cmp.Or(*retryPeriod, 2*time.Second)
}
