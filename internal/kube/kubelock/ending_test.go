package kubelock

import (
	"testing"
	"time"
)

func TestWhenTheLeaseIsReleased(t *testing.T) {
	works := [...]Work{WorkRuns, WorkRunsInCallback, WorkRunsInManager, WorkIsHidden, WorkHasReturned, WorkHasStopped}
	for _, row := range []struct {
		name string
		why  cause
		want [len(works)]releaseTime
	}{
		{"not ending", notEnding, [...]releaseTime{whenStopped, whenStopped, whenStopped, whenStopped, whenStopped, whenStopped}},
		{"resigned", resigned, [...]releaseTime{atOnce, atOnce, atOnce, atOnce, atOnce, atOnce}},
		{"left", left, [...]releaseTime{never, never, never, never, never, never}},
		{"gave up", gaveUp, [...]releaseTime{never, never, never, never, never, never}},
		{"lost", lost, [...]releaseTime{whenStopped, whenStopped, whenStopped, whenStopped, whenStopped, atOnce}},
		{"asked", asked, [...]releaseTime{whenStopped, whenStopped, whenStopped, afterMargin, atOnce, atOnce}},
		{"cut off", cutOff, [...]releaseTime{afterMargin, afterMargin, whenStopped, afterMargin, afterMargin, atOnce}},
	} {
		for column, work := range works {
			if got := whenToRelease(row.why, work); got != row.want[column] {
				t.Errorf("%s, column %d: the releaseTime is %d, want %d", row.name, column, got, row.want[column])
			}
		}
	}
}

func TestMarginIsThatOfClientGoAndASecondAtLeast(t *testing.T) {
	if usual := marginOf(15*time.Second, 10*time.Second); usual != 5*time.Second {
		t.Errorf("the usual margin is %v", usual)
	}
	if cut := marginOf(time.Second, 1500*time.Millisecond); cut != time.Second {
		t.Errorf("the margin of a LeaseDuration that was cut from 1.9s is %v", cut)
	}
}
