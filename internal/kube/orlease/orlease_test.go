package orlease

import (
	"testing"
	"time"
)

const short, long = 15 * time.Second, 2 * time.Minute

var (
	plain  = Lease{Version: "1", IsHeld: true, Duration: short, LeaseDuration: short}
	marked = Lease{Version: "1", IsHeld: true, Duration: long, LeaseDuration: short, Server: "s"}
	old    = Lease{Version: "1", IsHeld: true, Duration: short, LeaseDuration: short, NeedsRedis: true}
)

// poll reads both stores once per second, for d.
func poll(f *Follower, d time.Duration, r Redis) {
	f.RecordRedis(r)
	for ; d > 0; d -= time.Second {
		f.Pass(time.Second)
		f.RecordLease(f.Lease)
		f.RecordRedis(r)
	}
}

func TestFollowerTakesItsNextStep(t *testing.T) {
	for name, c := range map[string]struct {
		lease    Lease
		after    time.Duration
		redis    Redis
		isVacant bool // A vacancy check succeeds at the end.
		want     Step
	}{
		"a released Lease needs no Redis":          {lease: Lease{Version: "1"}, want: Take},
		"a held Lease is valid":                    {lease: plain, after: short - time.Second, redis: Free, want: Wait},
		"Redis does not keep an expired Lease":     {lease: plain, after: short, redis: HasLeader, want: Take},
		"a marked Lease is valid for longer":       {lease: marked, after: long - time.Second, want: Wait},
		"a marked Lease expires":                   {lease: marked, after: long, want: Take},
		"a free Redis needs a check":               {lease: marked, after: short, redis: Free, want: CheckVacancy},
		"a check shortens the wait":                {lease: marked, after: short, isVacant: true, want: Take},
		"a check does not end the wait":            {lease: marked, after: short - time.Second, isVacant: true, want: Wait},
		"another term replaces the check":          {lease: marked, after: short, redis: HasOther, want: Take},
		"a leader on Redis alone is tried":         {lease: marked, after: short, redis: HasLeader, want: Write},
		"an old leader may live on Redis for ever": {lease: old, after: 2 * long, want: Wait},
		"an old leader may return to Redis":        {lease: old, after: short - time.Second, redis: Free, want: Wait},
		"an old leader needs a check":              {lease: old, after: short, redis: Free, want: CheckVacancy},
		"a check ends the wait for an old leader":  {lease: old, after: short, isVacant: true, want: Take},
		"another term does not end that wait":      {lease: old, after: long, redis: HasOther, want: Wait},
	} {
		var f Follower
		f.RecordLease(c.lease)
		poll(&f, c.after, c.redis)
		if c.isVacant {
			f.RecordVacancy()
		}
		if got := f.Next(); got != c.want {
			t.Errorf("%s: step %d, want %d", name, got, c.want)
		}
	}
}

func TestFollowerAsksOnlyAfterTwoWritesBetweenWhichTheLeaderHadTime(t *testing.T) {
	var f Follower
	f.RecordLease(marked)
	passes := func(d time.Duration) func() { return func() { poll(&f, d, HasLeader) } }
	confirmed, refused := func() { f.RecordWrite(true, 0) }, func() { f.RecordWrite(false, 0) }
	for i, step := range []struct {
		do   func()
		want Step
	}{
		{passes(9 * time.Second), Wait},
		{passes(time.Second), Write},
		{confirmed, Wait},
		{passes(5 * time.Second), Write},
		{refused, Wait},
		{passes(24 * time.Second), Wait},
		{passes(time.Second), Write},
		{confirmed, Wait},
		{passes(4 * time.Second), Wait},
		{passes(time.Second), Write},
		{confirmed, Ask},
	} {
		if step.do(); f.Next() != step.want {
			t.Fatalf("after event %d the step is %d, want %d", i, f.Next(), step.want)
		}
	}
}

func TestTrialBeginsLaterWhileTheFollowerHasDoubt(t *testing.T) {
	slowRead := func(f *Follower) { f.RecordReadTime(true, 2*time.Second) }
	lateRenewal := func(f *Follower) {
		poll(f, 10*time.Second, HasLeader)
		next := f.Lease
		next.Version += "+"
		f.RecordLease(next)
	}
	aMinutePasses := func(f *Follower) { f.Pass(time.Minute) }
	aHalfMinutePasses := func(f *Follower) {
		f.RecordReadTime(true, 0)
		f.Pass(30 * time.Second)
	}
	const usual, wary, patient = 10 * time.Second, 15 * time.Second, 35 * time.Second
	for name, c := range map[string]struct {
		before []func(*Follower)
		want   time.Duration
	}{
		"a read of 1.5s":              {[]func(*Follower){func(f *Follower) { f.RecordReadTime(true, 1500*time.Millisecond) }}, usual},
		"a slow read":                 {[]func(*Follower){slowRead}, wary},
		"two slow reads in a row":     {[]func(*Follower){slowRead, slowRead}, patient},
		"two slow reads 30s apart":    {[]func(*Follower){slowRead, aHalfMinutePasses, slowRead}, patient},
		"a slow read 30s ago":         {[]func(*Follower){slowRead, aHalfMinutePasses}, usual},
		"a failed read":               {[]func(*Follower){func(f *Follower) { f.RecordReadTime(false, 0) }}, wary},
		"a slow write":                {[]func(*Follower){func(f *Follower) { f.RecordWrite(true, 5*time.Second) }}, patient},
		"a slow read a minute ago":    {[]func(*Follower){slowRead, aMinutePasses}, usual},
		"late renewals alone":         {[]func(*Follower){lateRenewal, lateRenewal}, usual},
		"late renewals after a doubt": {[]func(*Follower){slowRead, lateRenewal, lateRenewal, aMinutePasses}, patient},
	} {
		var f Follower
		f.RecordLease(marked)
		for _, event := range c.before {
			event(&f)
		}
		f = Follower{Doubt: f.Doubt}
		f.RecordLease(marked)
		for poll(&f, 0, HasLeader); f.Next() == Wait; {
			poll(&f, time.Second, HasLeader)
		}
		if f.Next() != Write || f.Unchanged != c.want {
			t.Errorf("%s: step %d after %v, want a write after %v", name, f.Next(), f.Unchanged, c.want)
		}
	}
}

func TestSlowWritesDelayATrialOnlyOnceEvenIfItOutlastsTheDoubt(t *testing.T) {
	var f Follower
	f.RecordLease(Lease{Version: "1", IsHeld: true, Duration: time.Hour, LeaseDuration: 137 * time.Second, Server: "s"})
	for f.Next() != Ask && f.Unchanged < time.Hour {
		if poll(&f, time.Second, HasLeader); f.Next() == Write {
			f.RecordWrite(true, 3*time.Second)
		}
	}
	if f.Unchanged > 165*time.Second {
		t.Errorf("the follower asks after %v", f.Unchanged)
	}
}

func TestOutageCountsForADeadLeaderAndNotAgainstOneThatLives(t *testing.T) {
	for lease, want := range map[Lease]Step{plain: Take, marked: Wait} {
		var f Follower
		f.RecordLease(lease)
		f.RecordFailure()
		f.Pass(time.Minute)
		f.RecordLease(lease)
		f.RecordRedis(HasLeader)
		if got := f.Next(); got != want {
			t.Errorf("%+v: step %d, want %d", lease, got, want)
		}
	}
}

func TestMissingLeaseIsFreeOnlyIfItWasNeverSeen(t *testing.T) {
	var f Follower
	if f.RecordMissing(short); f.Next() != Take {
		t.Error("a new installation waits")
	}
	f.RecordLease(plain)
	f.Pass(short)
	if f.RecordMissing(short); f.Next() != Wait {
		t.Error("a deleted Lease is free at once")
	}
	f.Pass(short)
	if f.RecordMissing(short); f.Next() != Take {
		t.Error("a deleted Lease is never free")
	}
}

func TestLeaderGivesUpASilentRedisOnlyWhileTheAPIServerAnswers(t *testing.T) {
	for l, want := range map[Leader]CopyID{
		{Held: 1, RedisAnswers: true}:              1,
		{Marked: 1, Held: 2, RedisAnswers: true}:   2,
		{Marked: 1, Held: 1}:                       1,
		{Marked: 1, Held: 1, APIHasAnswered: true}: NoCopy,
		{Marked: 1, RedisAnswers: true}:            NoCopy,
		{Held: 1}:                                  NoCopy,
	} {
		if got := l.NextMark(); got != want {
			t.Errorf("%+v marks %d, want %d", l, got, want)
		}
	}
}
