//go:build servers

package servers

import (
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

// Only the follower knows of epoch 3, and it is away while a newcomer begins with epoch 1.
func TestLeaderWithTooLowAnEpochGetsAHigherTerm(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t)
	n := newName(t, s)
	f := newField(t, n.route, defaults, redlock.Config{}, allKinds...)
	for _, x := range f {
		x.mayRegress = true
	}
	for i, name := range []string{"first", "second", "third"} {
		f.each(func(x *contest) {
			if last := x.leader(); last != nil {
				last.end()
			}
		})
		f.join(name)
		f.awaitTerm(i+1, time.Now(), startWithin)
	}
	f.join("follower")
	f.settle()
	n["follower"].Refuse()
	f.end("third")

	failed := time.Now()
	s.RestartEmpty()
	f.join("newcomer")
	f.awaitTerm(4, time.Now(), startWithin)
	f.settle()
	n["follower"].Accept()
	back := time.Now()

	f.each(func(x *contest) {
		h := x.judge.history()
		known, low := h[2].Epoch, h[3].Epoch
		if low >= known {
			t.Errorf("%v: the newcomer has epoch %d after %d, so there is nothing to mend", x, low, known)
		}
		next, ok := awaitHigherTerm(x, back)
		if !ok {
			return
		}
		t.Logf("%v: %s leads with epoch %d, %v after the follower is back", x, next.Who, next.Epoch, next.From.Sub(back))
		if next.Epoch <= known {
			t.Errorf("%v: the next term has epoch %d, want more than %d: %s", x, next.Epoch, known, x.logs())
		}
		time.Sleep(settleTime)
		x.wantTerms(5, failed)
		x.record(x.row(back, next.From), -1)
	})
}

// awaitHigherTerm waits for the term after that of the newcomer.
func awaitHigherTerm(x *contest, back time.Time) (term, bool) {
	if x.kind != byJob { // the follower reaches Redis in one period, and the leader learns of it in another
		return x.awaitTerm(5, back, x.pollPeriod()+x.renewPeriod()+slack)
	}
	// A run is not interrupted, because it would be repeated. The next one gets a higher token, even from a replica without a past.
	follower, newcomer := x.all()[3], x.all()[4]
	raisesWithin := func(polls int) bool {
		return x.judge.await(back, time.Duration(polls)*x.pollPeriod()+slack, func() bool { return follower.log.has("Raised a counter") })
	}
	// A poll times out if the machine stalls. That costs a whole period, which is far more than the judge subtracts for the stall.
	if inTime := raisesWithin(1) || x.judge.wasBusy(back) && raisesWithin(2); !inTime {
		x.t.Errorf("%v: the follower has not raised the counter: %s", x, x.logs())
	}
	follower.end()
	newcomer.end()
	x.join("latecomer")
	return x.awaitTerm(5, time.Now(), startWithin)
}

func TestProcessWarnsOnceOfARedisWithoutPersistence(t *testing.T) {
	t.Parallel()
	wantWarnings := func(want int, config redlock.Config, opts ...redistest.Option) func(*testing.T) {
		return func(t *testing.T) {
			s := redistest.Start(t, opts...)
			f := newField(t, at(s.Addr()), brief, config, allKinds...).seed()
			f.join("first")
			f.awaitTerm(1, time.Now(), startWithin)
			onLeases("DEL %s")(t, s) // a second term is no reason for a second warning
			f.awaitTerm(2, time.Now(), brief.lease+backWithin)
			time.Sleep(settleTime)
			for _, x := range f {
				if got := x.all()[0].log.count("Volatile"); got != want {
					t.Errorf("%v: %d lines name Volatile, want %d: %s", x, got, want, x.logs())
				}
			}
		}
	}
	together(t, map[string]func(*testing.T){
		"nothing set":  wantWarnings(1, redlock.Config{}),
		"setting made": wantWarnings(0, redlock.Config{Volatile: true}),
		"append only":  wantWarnings(0, redlock.Config{}, redistest.WithAOF()),
	})
}
