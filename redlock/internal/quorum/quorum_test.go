package quorum

import (
	"testing"
	"time"
)

func TestQuorum(t *testing.T) {
	for n, want := range map[int]int{1: 1, 3: 2, 5: 3, 7: 4} {
		if got := Of(n); got != want {
			t.Errorf("quorumOf(%d) = %d, want %d", n, got, want)
		}
	}
}

func TestValidityIsTTLLessElapsedLessDrift(t *testing.T) {
	for _, c := range []struct {
		ttl, elapsed time.Duration
		factor       float64
		want         time.Duration
	}{
		{30 * time.Second, 0, 0.01, 29*time.Second + 698*time.Millisecond},
		{10 * time.Second, 250 * time.Millisecond, 0.01, 9*time.Second + 648*time.Millisecond},
		{time.Second, 995 * time.Millisecond, 0.01, -7 * time.Millisecond},
		{100 * time.Nanosecond, 0, 0.011, 98*time.Nanosecond - 2*time.Millisecond}, // ceil(1.1) = 2
		{time.Minute, 0, 0.5, 30*time.Second - 2*time.Millisecond},
	} {
		if got := Validity(c.ttl, c.elapsed, c.factor); got != c.want {
			t.Errorf("validity(%v, %v, %v) = %v, want %v", c.ttl, c.elapsed, c.factor, got, c.want)
		}
	}
}

func TestVerdictNeedsNoMoreAnswersThanNecessary(t *testing.T) {
	for _, c := range []struct {
		Tally
		want Verdict
	}{
		{Tally{Size: 1}, Undecided},
		{Tally{Size: 1, Granted: 1}, Granted},
		{Tally{Size: 1, Refused: 1}, Refused},
		{Tally{Size: 1, Failed: 1}, Unknown},
		{Tally{Size: 3, Granted: 1}, Undecided},
		{Tally{Size: 3, Granted: 2}, Granted},
		{Tally{Size: 3, Granted: 1, Refused: 1}, Undecided},
		{Tally{Size: 3, Refused: 2}, Refused},
		{Tally{Size: 3, Granted: 1, Refused: 2}, Refused},
		{Tally{Size: 3, Failed: 2}, Unknown},
		{Tally{Size: 3, Refused: 1, Failed: 1}, Undecided}, // a majority may refuse
		{Tally{Size: 3, Granted: 1, Failed: 1}, Undecided},
		{Tally{Size: 3, Granted: 1, Refused: 1, Failed: 1}, Unknown},
		{Tally{Size: 5, Granted: 2, Refused: 1}, Undecided},
		{Tally{Size: 5, Granted: 2, Refused: 2}, Undecided},
		{Tally{Size: 5, Granted: 3, Refused: 2}, Granted},
		{Tally{Size: 5, Refused: 3}, Refused},
		{Tally{Size: 5, Refused: 2, Failed: 2}, Undecided},
		{Tally{Size: 5, Refused: 1, Granted: 1, Failed: 2}, Unknown},
	} {
		if got := c.Verdict(); got != c.want {
			t.Errorf("%+v.verdict() = %v, want %v", c.Tally, got, c.want)
		}
	}
}

func TestAtQuorumIsWhatAMajorityReaches(t *testing.T) {
	for _, c := range []struct {
		ds   []time.Duration
		n    int
		want time.Duration
	}{
		{[]time.Duration{7}, 1, 7},
		{[]time.Duration{5, 9}, 3, 5},
		{[]time.Duration{5, 9, 1}, 3, 5},
		{[]time.Duration{9}, 3, 0},
		{nil, 3, 0},
		{[]time.Duration{1, 2, 3, 4, 5}, 5, 3},
	} {
		if got := Reached(c.ds, c.n); got != c.want {
			t.Errorf("atQuorum(%v, %d) = %v, want %v", c.ds, c.n, got, c.want)
		}
	}
}
