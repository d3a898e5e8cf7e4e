package kubeapi

import (
	"testing"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var defaults = Durations{LeaseDuration: 15 * time.Second, RetryPeriod: 2 * time.Second}

func second(n float64) time.Time {
	return time.Unix(1000, 0).Add(time.Duration(n * float64(time.Second)))
}

type event func(*history)

func sends(kind Kind, at float64) event { return func(h *history) { h.recordSend(kind, second(at)) } }

func gets(kind Kind, o outcome, at float64) event {
	return func(h *history) {
		h.recordSend(kind, second(at))
		h.recordResult(kind, o, second(at), second(at))
	}
}

func TestJudgeSeesTheRecentAnswers(t *testing.T) {
	timesOut := func(h *history) { h.recordResult(Read, failed, second(1), second(11)) }
	reconnects := func(h *history) { h.reconnectedAt = second(11) }
	forgets := func(h *history) { *h = history{} }
	for name, c := range map[string]struct {
		events        []event // They follow a write that was served at second 0.
		at            float64
		reads, writes verdict
	}{
		"nobody asks":              {nil, 100, fine, fine},
		"a read takes 2.2s":        {[]event{sends(Read, 1)}, 3.2, fine, fine},
		"a write hangs":            {[]event{sends(Write, 1)}, 12, fine, fine},
		"only a write hangs":       {[]event{sends(Write, 1), gets(Read, served, 3)}, 12, fine, fine},
		"all requests hang":        {[]event{sends(Write, 1), sends(Read, 3)}, 4, makeWay, makeWay},
		"they hang for 10s":        {[]event{sends(Write, 1), sends(Read, 3)}, 11, reconnect, reconnect},
		"one read was lost":        {[]event{sends(Read, 1), gets(Read, served, 3), timesOut}, 11, fine, fine},
		"reads fail":               {[]event{gets(Read, failed, 1)}, 1, makeWay, makeWay},
		"reads fail for 10s":       {[]event{gets(Read, failed, 1), gets(Read, failed, 11)}, 11, reconnect, reconnect},
		"the connection is new":    {[]event{gets(Read, failed, 1), reconnects}, 20, makeWay, makeWay},
		"etcd is full":             {[]event{gets(Write, failed, 1), gets(Read, served, 1)}, 20, fine, wait},
		"a webhook refuses writes": {[]event{gets(Write, denied, 1)}, 20, fine, wait},
		"the server starts":        {[]event{gets(Read, failed, 1), gets(Read, denied, 5)}, 6, wait, wait},
		"it never gets ready":      {[]event{gets(Read, failed, 1), gets(Read, served, 5)}, 15, fine, fine},
		"401 for 9s":               {[]event{gets(Read, unauthorized, 1), gets(Read, unauthorized, 10)}, 10, makeWay, makeWay},
		"401 for 10s":              {[]event{gets(Read, unauthorized, 1), gets(Read, unauthorized, 11)}, 11, endTerm, endTerm},
		"401 around an outage":     {[]event{gets(Read, unauthorized, 1), gets(Read, failed, 3), gets(Read, unauthorized, 11)}, 11, reconnect, reconnect},
		"401 from the start":       {[]event{forgets, gets(Read, unauthorized, 1), gets(Read, unauthorized, 11)}, 11, reconnect, reconnect},
	} {
		var h history
		gets(Write, served, 0)(&h)
		for _, happen := range c.events {
			happen(&h)
		}
		reads, writes := judge(h, Read, defaults, second(c.at)), judge(h, Write, defaults, second(c.at))
		if reads != c.reads || writes != c.writes {
			t.Errorf("%s: the verdicts are %d and %d, want %d and %d", name, reads, writes, c.reads, c.writes)
		}
	}
}
