package kubelock

import (
	"testing"
	"time"
)

func TestWhenTheLeaseIsReleased(t *testing.T) {
	type byStage [workStopped + 1]releaseTime
	for known, want := range map[ending]byStage{
		{why: resigned}:                         {atOnce, atOnce, atOnce, atOnce},
		{why: resigned, driver: WrappedManager}: {notYet, notYet, atOnce, atOnce},
		{why: left}:                             {never, never, never, never},
		{why: gaveUp}:                           {never, never, never, never},
		{why: gaveUp, isLost: true}:             {notYet, notYet, atOnce, atOnce},
		{why: asked}:                            {notYet, afterMargin, atOnce, atOnce},
		{why: asked, isLost: true}:              {notYet, notYet, atOnce, atOnce},
		{why: asked, driver: plainManager}:      {notYet, notYet, atOnce, atOnce},
		{why: cutOff}:                           {afterMargin, afterMargin, afterMargin, atOnce},
		{why: cutOff, isLost: true}:             {afterMargin, afterMargin, afterMargin, atOnce},
		{why: cutOff, driver: plainManager}:     {notYet, notYet, afterMargin, atOnce},
		{why: cutOff, hasHadMargin: true}:       {atOnce, atOnce, atOnce, atOnce},
	} {
		for s := range want {
			known.stage = stage(s)
			if got := known.whenToRelease(); got != want[s] {
				t.Errorf("%+v: the releaseTime is %d, want %d", known, got, want[s])
			}
		}
	}
}

func TestManagerThatGivesUpKeepsTheLockDelayForItsRunnables(t *testing.T) {
	for _, driver := range []Driver{plainManager, WrappedManager} {
		known := ending{driver: driver, isLost: true}.afterElectorEnd(electorEnd{hasGivenUp: true}).reaching(returned)
		if got := known.whenToRelease(); got != notYet {
			t.Errorf("%+v: the releaseTime is %d", known, got)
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
