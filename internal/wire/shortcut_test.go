package wire

import (
	"fmt"
	"math"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

var (
	allKeys         = []string{"lease", "counter", "record", "timer", "history"}
	holder, another = strings.Repeat("a", TokenLength), strings.Repeat("b", TokenLength)
)

// caller is what a call knows of a lease.
type caller struct {
	keys                 []string
	counter, floor, seen uint64 // counter is the value before the first term
	ttl                  time.Duration
}

// call is an acquisition or a release.
type call struct {
	plain *Script
	token string
}

func (c call) args(by caller) []Arg {
	args, entry := []Arg{c.token, "channel"}, Entry{ID: c.token[:8], Start: 1, End: 2, Reason: "released", Identity: "me"}
	if c.plain == Acquire {
		args, entry.End, entry.Reason = []Arg{c.token, Milliseconds(by.ttl), "metadata", by.floor, Milliseconds(TimerKeep + by.ttl)}, 0, ""
	}
	return append(args, Evidence{Note: entry.String(), TTL: by.ttl, Seen: by.seen, ConfirmedRun: AnyRun}.Args()...)
}

// edited has the digests of the scripts in Delayed, with other shortcuts.
type edited map[*Script]string

func loadEdited(t *testing.T, client *redis.Client, edit func(shortcut string) string) edited {
	digests := make(edited)
	for plain, name := range map[*Script]string{Acquire: "usual_acquire", Release: "usual_release"} {
		shortcut := load("", name).Text
		digest, err := client.ScriptLoad(t.Context(), strings.Replace(Delayed[plain].Text, shortcut, edit(shortcut), 1)).Result()
		if err != nil {
			t.Fatal(err)
		}
		digests[plain] = digest
	}
	return digests
}

// outcome returns the reply to the last call, which follows the mishap, and the keys after it. Times are in whole hours.
func (e edited) outcome(t *testing.T, client *redis.Client, by caller, before []call, mishap []Arg, last call) string {
	ctx, pipe := t.Context(), client.Pipeline()
	pipe.Del(ctx, allKeys...)
	pipe.Set(ctx, "counter", by.counter, 0)
	for _, c := range before {
		pipe.EvalSha(ctx, e[c.plain], by.keys, c.args(caller{ttl: 2 * time.Hour})...)
	}
	pipe.Do(ctx, mishap...)
	pipe.Del(ctx, "shortcut")
	reply := pipe.EvalSha(ctx, e[last.plain], by.keys, last.args(by)...)
	values, history := pipe.MGet(ctx, allKeys...), pipe.LRange(ctx, "history", 0, -1)
	var ttls []*redis.DurationCmd
	for _, key := range allKeys {
		ttls = append(ttls, pipe.PTTL(ctx, key))
	}
	_, _ = pipe.Exec(ctx) // errors are part of the outcome

	r, ok := ParseReport(reply.Val())
	if !ok {
		r.Result = reply.Val()
	}
	if ms, ok := r.Result.(int64); ok && ms > 1 {
		r.Result = TTL(ms).Round(time.Hour)
	}
	if r.Delay = r.Delay.Round(time.Hour); r.Nonce != holder {
		r.Nonce = ""
	}
	refusal, _, _ := strings.Cut(fmt.Sprint(reply.Err()), " ") // the rest may name the script
	outcome := fmt.Sprintf("%+v, %s, %v, %q", r, refusal, values.Val(), history.Val())
	for _, ttl := range ttls {
		outcome += fmt.Sprint(", ", ttl.Val().Round(time.Hour))
	}
	return randomNonce.ReplaceAllString(outcome, "$1")
}

var randomNonce = regexp.MustCompile(`[0-9a-f]{40}(::delay)`)

// The scripts do the same with and without usual_*.lua. Only a real server has the replication ID that these need.
func TestShortcutsChangeNothing(t *testing.T) {
	client := redistest.Start(t).Client()
	without := loadEdited(t, client, func(string) string { return "" })
	with := loadEdited(t, client, func(shortcut string) string {
		return strings.ReplaceAll(shortcut, "  return ", "  redis.call('SET', 'shortcut', 1) return ")
	})
	const ttl, high = 2 * time.Hour, 1 << 53
	callers := []caller{
		{allKeys, 8, 9, 9, ttl}, {allKeys, 9, 9, 9, ttl}, {allKeys, 8, 10, 9, ttl}, {allKeys, 8, 9, 10, ttl}, {allKeys, 8, 9, 9, 2 * ttl},
		{allKeys, high, high, high, ttl}, {allKeys, math.MaxInt64 - 1, 0, 0, ttl},
		{allKeys[:4], 8, 9, 9, ttl}, {allKeys[:2], 8, 9, 9, ttl}, {[]string{"lease", "lease", "record", "timer"}, 0, 0, 0, ttl},
	}
	mishaps := [][]Arg{
		{"PING"}, {"DEL", "lease"}, {"DEL", "lease", "timer"}, {"DEL", "timer"}, {"DEL", "record"}, {"DEL", "counter"}, {"DEL", "history"},
		{"INCR", "counter"}, {"SET", "counter", "x"}, {"SET", "lease", another + ":1:"}, {"HSET", "lease", "a", "b"},
		{"PEXPIRE", "timer", 3_600_000}, {"SET", "timer", "for:next"}, {"APPEND", "record", ":for:next"}, {"APPEND", "record", "0"},
	}
	calls := []call{{Acquire, holder}, {Release, holder}, {Acquire, another}, {Release, another}}
	handover := map[[2]int]bool{{1, 1}: true, {1, 2}: true, {2, 0}: true, {2, 2}: true} // the calls before, and the last one
	for b, by := range callers {
		for m, mishap := range mishaps {
			for before := 1; before <= 2; before++ {
				for c, last := range calls {
					want := without.outcome(t, client, by, calls[:before], mishap, last)
					if got := with.outcome(t, client, by, calls[:before], mishap, last); got != want {
						t.Fatalf("%+v, call %d after %d and %v:\nwith the shortcut: %s\nwithout it:        %s", by, c, before, mishap, got, want)
					}
					if b <= 1 && m == 0 && handover[[2]int{before, c}] && client.Exists(t.Context(), "shortcut").Val() == 0 {
						t.Errorf("%+v: call %d after %d has taken no shortcut", by, c, before)
					}
				}
			}
		}
	}
}
