package backoff

import (
	"testing"
	"time"
)

func TestRetryDelayHasUpToHalfOfItAsJitter(t *testing.T) {
	low, high := time.Hour, time.Duration(0)
	for range 10_000 {
		d := Jittered(200 * time.Millisecond)
		low, high = min(low, d), max(high, d)
	}
	if low < 200*time.Millisecond || low > 210*time.Millisecond || high > 300*time.Millisecond || high < 290*time.Millisecond {
		t.Fatalf("10000 delays lie between %v and %v, want 200ms and 300ms", low, high)
	}
}
