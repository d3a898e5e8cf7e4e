package kubeapi

import (
	"testing"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func second(n float64) time.Time {
	return time.Unix(1000, 0).Add(time.Duration(n * float64(time.Second)))
}

type event func(*history)

func sends(kind Kind, at float64) event {
	return func(h *history) { h.recordSend(trip{kind: kind, isOwn: true}, second(at)) }
}

func takes(t trip, o outcome, from, to float64) event {
	return func(h *history) { h.recordResult(h.recordSend(t, second(from)), o, second(to)) }
}

func gets(kind Kind, o outcome, at float64) event {
	return takes(trip{kind: kind, isOwn: true}, o, at, at)
}

func historyOf(events ...event) (h history) {
	gets(Write, served, 0)(&h)
	for _, happen := range events {
		happen(&h)
	}
	return h
}

func TestOutageFollowsFromTheRecentAnswers(t *testing.T) {
	failsLate := func(h *history) { h.recordResult(trip{number: 2, isOwn: true}, failed, second(11)) }
	watches := takes(trip{isCached: true}, served, 3, 3)
	for name, c := range map[string]struct {
		history       history
		at            float64
		reads, writes bool
	}{
		"nobody asks":                  {historyOf(), 100, false, false},
		"a read takes 2.2s":            {historyOf(sends(Read, 1)), 3.2, false, false},
		"reads are known to take 6s":   {historyOf(takes(trip{}, served, 1, 7), sends(Read, 8)), 14, false, false},
		"a write hangs":                {historyOf(sends(Write, 1)), 12, false, false},
		"only a write hangs":           {historyOf(sends(Write, 1), gets(Read, served, 3)), 12, false, false},
		"all requests hang":            {historyOf(sends(Write, 1), sends(Read, 3)), 4, true, true},
		"only watches are served":      {historyOf(sends(Read, 1), watches), 4, true, true},
		"one read was lost":            {historyOf(sends(Read, 1), gets(Read, served, 3), failsLate), 11, false, false},
		"reads fail":                   {historyOf(gets(Read, failed, 1)), 1, true, true},
		"a read of the program fails":  {historyOf(takes(trip{}, failed, 1, 1)), 9, false, false},
		"a read of the program works":  {historyOf(gets(Read, failed, 1), takes(trip{}, served, 2, 2)), 9, false, false},
		"etcd is full":                 {historyOf(gets(Write, failed, 1), gets(Read, served, 1)), 20, false, true},
		"a webhook refuses writes":     {historyOf(gets(Write, denied, 1)), 20, false, true},
		"it refuses only the Lease":    {historyOf(gets(Write, denied, 1), takes(trip{kind: Write}, served, 2, 2)), 2, false, false},
		"the server starts":            {historyOf(gets(Read, failed, 1), gets(Read, denied, 5)), 6, true, true},
		"it denies the probe for good": {historyOf(gets(Read, failed, 1), gets(Read, denied, 5), gets(Read, denied, 15)), 15, false, false},
		"it refuses the credentials":   {historyOf(gets(Read, untrusted, 1)), 1, true, true},
	} {
		reads, writes := c.history.hasOutage(Read, second(c.at)), c.history.hasOutage(Write, second(c.at))
		if reads != c.reads || writes != c.writes {
			t.Errorf("%s: the outages are %t and %t, want %t and %t", name, reads, writes, c.reads, c.writes)
		}
	}
}

func TestCredentialsAreUselessOnlyIfTheyHaveWorkedAndNowAlwaysFail(t *testing.T) {
	first, last, forgets := gets(Read, untrusted, 1), gets(Read, untrusted, 11), func(h *history) { *h = history{} }
	for h, want := range map[history]time.Duration{
		historyOf(first, last):                        10 * time.Second,
		historyOf(first, gets(Read, failed, 3), last): 0,
		historyOf(forgets, first, last):               0,
	} {
		if got := h.untrustedFor(); got != want {
			t.Errorf("%+v: got %v, want %v", h, got, want)
		}
	}
}

func TestPatienceGrowsWhileReconnectingDoesNotHelp(t *testing.T) {
	h := historyOf(sends(Write, 1))
	if _, mayHelp := h.patience(); mayHelp {
		t.Error("a slow write closes the connection")
	}
	sends(Read, 3)(&h)
	for _, want := range []time.Duration{10, 20, 40, 40} {
		if got, mayHelp := h.patience(); !mayHelp || got != want*time.Second {
			t.Errorf("after %d reconnects: %v, %t", h.silence.reconnects, got, mayHelp)
		}
		h.silence.reconnects++
	}
}
