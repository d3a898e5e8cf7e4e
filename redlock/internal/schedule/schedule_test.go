package schedule

import (
	"reflect"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/ndyakov/go-redlock/internal/boottime"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// wakeFunc is a function as a Handler.
type wakeFunc func()

func (f wakeFunc) OnDue() (then func()) { f(); return nil }

func TestScheduleWakesInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s Schedule
		begin := time.Now()
		in := func(d time.Duration) time.Time { return begin.Add(d) }
		var mu sync.Mutex
		woken := make(map[string][]time.Duration)
		entries := make(map[string]*Entry)
		for _, name := range []string{"a", "b", "c", "removed", "slack", "again"} {
			entries[name] = &Entry{Handler: wakeFunc(func() {
				mu.Lock()
				defer mu.Unlock()
				woken[name] = append(woken[name], time.Since(begin))
				if name == "again" && len(woken[name]) < 3 {
					s.Set(entries[name], time.Now().Add(10*time.Second), 0)
				}
			})}
		}
		s.Set(entries["a"], in(20*time.Second), 0)
		s.Set(entries["b"], in(10*time.Second), 0)
		s.Set(entries["c"], in(30*time.Second), 0)
		s.Set(entries["removed"], in(5*time.Second), 0)
		s.Set(entries["slack"], in(40*time.Second), 2*time.Second)
		s.Set(entries["again"], in(37*time.Second), 0)
		time.Sleep(100 * time.Millisecond)
		s.Set(entries["c"], in(300*time.Millisecond), 0) // sooner than anything, and than the next look at the clock
		s.Set(entries["b"], in(25*time.Second), 0)       // later
		s.Remove(entries["removed"])
		s.Remove(entries["removed"]) // does no harm
		time.Sleep(time.Minute)
		mu.Lock()
		defer mu.Unlock()
		for name, want := range map[string][]time.Duration{
			"a": {20 * time.Second}, "b": {25 * time.Second}, "c": {300 * time.Millisecond}, "removed": nil,
			"again": {37 * time.Second, 47 * time.Second, 57 * time.Second},
		} {
			if !slices.Equal(woken[name], want) {
				t.Errorf("%s is woken at %v, want %v", name, woken[name], want)
			}
		}
		if at := woken["slack"]; len(at) != 1 || at[0] < 38*time.Second || at[0] > 40*time.Second {
			t.Errorf("the one with a slack is woken at %v", at)
		}
	})
}

// afterSuspend returns i as it is after the machine was suspended for d.
func afterSuspend(i boottime.Instant, d time.Duration) boottime.Instant {
	boot := (*time.Duration)(reflect.ValueOf(&i).Elem().FieldByName("boot").Addr().UnsafePointer())
	if *boot != 0 { // there is a clock that counts suspend
		*boot -= d
	}
	return i
}

// Timers stop while the machine is suspended. What is due by then is done soon afterwards. The test runs in real time, because a
// bubble has no clock that counts suspend.
func TestScheduleWakesAllLeasesAfterASuspend(t *testing.T) {
	var s Schedule
	woken := make(chan struct{})
	e := &Entry{Handler: wakeFunc(func() { close(woken) })}
	s.Set(e, time.Now().Add(time.Hour), 0)
	s.mu.Lock()
	now := s.last
	s.last = afterSuspend(s.last, 2*time.Hour)
	counts := s.last.Suspended() > time.Hour
	s.mu.Unlock()
	if now.Suspended() > time.Minute {
		t.Fatal("the machine has been suspended in reality")
	}
	select {
	case <-woken:
		if !counts {
			t.Error("woken for nothing")
		}
	case <-time.After(wait.Timeout):
		if counts {
			t.Error("not woken after a suspend")
		}
		s.Remove(e)
	}
}

// slowFollowUp records the order of the calls.
type slowFollowUp struct{ calls *[]string }

func (f slowFollowUp) OnDue() (then func()) {
	*f.calls = append(*f.calls, "due")
	return func() { *f.calls = append(*f.calls, "then") }
}

// Otherwise the loss of the last of ten thousand leases would be reported after the releases of all others were prepared.
func TestScheduleCallsAllHandlersBeforeTheirFollowUps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s Schedule
		var calls []string
		at := time.Now().Add(time.Second)
		for range 3 {
			s.Set(&Entry{Handler: slowFollowUp{&calls}}, at, 0)
		}
		time.Sleep(2 * time.Second)
		synctest.Wait()
		if want := []string{"due", "due", "due", "then", "then", "then"}; !slices.Equal(calls, want) {
			t.Errorf("calls are %q, want %q", calls, want)
		}
	})
}

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }
