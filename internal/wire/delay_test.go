package wire

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2"

	"github.com/ndyakov/go-redlock/internal/memredis"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
)

// scenario is one call of a script on a server with the replication ID e1. Leases last for 10 s.
//
// A state lists keys as key=value, with /TTL if they have one. K+ stands for TimerKeep, A and B for tokens, N for a nonce, and _ for
// a space.
type scenario struct {
	name         string
	before       string
	call         string // It is acquire, copy, prove, renew, release or read, followed by the token and the identity.
	caller       Evidence
	noRights     bool   // The user has no rights for the record and the timer.
	info         string // These lines come before the others in the reply to INFO.
	after, reply string // The field after is "" if nothing changes.
}

const (
	free    = "counter=9 record=closed:9:10000:e1"
	leading = "lease=A:9:/4s counter=9 record=open:9:10000:e1"
	begun   = "lease=B:10:/10s counter=10 record=open:10:10000:e1 timer=B/K+9.999s"
	renewed = "lease=A:9:/10s counter=9 record=open:9:10000:e1"
	vacant  = "counter=9 record=open:9:10000:e1"
)

func rank(n int64) Evidence { return Evidence{Request: Request{Rank: n, HasRank: true}} }

// rules has the scenarios of each rule, by the name of its function.
var rules = map[string][]scenario{
	"start_timer": {
		{name: "after a release", before: free, call: "acquire B", after: begun, reply: "10"},
		{name: "after an expiry", before: vacant + " timer=A/K+0s", call: "acquire B", after: begun, reply: "10"},
		{name: "not for a refusal", before: leading + " timer=A/K+4s", call: "acquire B", reply: "4000"},
	},
	"move_timer": {
		{name: "its own", before: leading + " timer=A/K+4s", call: "renew A", after: renewed + " timer=A/K+10s", reply: "1"},
		{name: "none", before: leading, call: "renew A", after: renewed + " timer=A/K+10s", reply: "1"},
		{name: "of another term", before: leading + " timer=B/K+4s", call: "renew A", after: renewed + " timer=B/K+10s", reply: "1"},
		{name: "a delay", before: leading + " timer=N::delay_server/K+4s", call: "renew A",
			after: renewed + " timer=N::delay_server/K+10s", reply: "1"},
		{name: "a reservation", before: leading + " timer=for:b/3s", call: "renew A", after: renewed + " timer=A/K+10s", reply: "1"},
		{name: "not without the lease", before: vacant + " timer=A/K+4s", call: "renew A", reply: "0"},
	},
	"wait_for_timer": {
		{name: "the lease has vanished", before: vacant + " timer=A/K+4s", call: "acquire B", reply: "4000, delay 4s"},
		{name: "a delay in the lease", before: "lease=N::delay_counter/4s counter=9", call: "acquire B", noRights: true, reply: "4000, delay 4s"},
	},
	"stop_timer": {
		{name: "by the term", before: leading + " timer=A/K+4s", call: "release A", after: free, reply: "1"},
		{name: "without the lease", before: vacant + " timer=A/K+4s", call: "release A", after: free, reply: "0"},
		{name: "by the nonce", before: vacant + " timer=N::delay_empty/K+4s", call: "release N", after: free, reply: "0"},
		{name: "by nobody else", before: vacant + " timer=N::delay_empty/K+4s", call: "release A", reply: "0, delay 4s"},
	},
	"notice_loss": {
		{name: "the timer is missing", before: vacant, call: "acquire B",
			after: vacant + " timer=N::delay_timer/K+10s", reply: "10000, delay 10s"},
		{name: "the record is missing beside a timer", before: "counter=9 timer=A/K+0s", call: "read",
			after: vacant + " timer=N::delay_empty/K+10s", reply: "[ -2], delay 10s"},
		{name: "the record is missing for a caller that saw it", before: "counter=9", call: "read", caller: Evidence{Expect: ExpectSeen},
			after: vacant + " timer=N::delay_empty/K+10s", reply: "[ -2], delay 10s"},
		{name: "there has never been a record", before: "counter=9", call: "acquire B", after: begun, reply: "10"},
		{name: "another server", before: "counter=9 record=closed:9:10000:d0", call: "read",
			after: vacant + " timer=N::delay_server/K+10s", reply: "[ -2], delay 10s"},
		{name: "the counter has gone back", before: "counter=8 record=closed:8:10000:e1", call: "read", caller: Evidence{Seen: 9},
			after: vacant + " timer=N::delay_counter/K+10s", reply: "[ -2], delay 10s, restored"},
		{name: "a running delay covers the counter", before: "counter=8 record=open:9:10000:e1 timer=N::delay_empty/K+4s", call: "read",
			caller: Evidence{Seen: 9}, after: vacant + " timer=N::delay_empty/K+4s", reply: "[ -2], delay 4s, restored"},
	},
	"is_same_server": {
		{name: "a term stores the run ID", before: free, info: "run_id:f1", call: "acquire B",
			after: "lease=B:10:/10s counter=10 record=open:10:10000:e1:run:f1 timer=B/K+9.999s", reply: "10"},
		{name: "a first replica", before: "counter=9 record=closed:9:10000:d0:run:f1", info: "run_id:f1 second_repl_offset:-1", call: "read",
			reply: "[ -2]"},
		{name: "a restart", before: "counter=9 record=closed:9:10000:d0:run:f0", info: "run_id:f1", call: "read",
			after: vacant + ":run:f1 timer=N::delay_server/K+10s", reply: "[ -2], delay 10s"},
		{name: "a promotion", before: "counter=9 record=closed:9:10000:d0:run:f1", info: "run_id:f1 second_repl_offset:7", call: "read",
			after: vacant + ":run:f1 timer=N::delay_server/K+10s", reply: "[ -2], delay 10s"},
		{name: "unconfirmed", before: "counter=9 record=open:9:10000:unconfirmed:run:f1 timer=N::delay_empty/K+4s", info: "run_id:f1", call: "read",
			after: vacant + ":run:f1 timer=N::delay_server/K+10s", reply: "[ -2], delay 10s"},
	},
	"as_id": {
		{name: "the run ID stands in for zeros", before: "counter=9 record=closed:9:10000:f1:run:f1", info: "master_replid:00 run_id:f1",
			call: "acquire B", after: "lease=B:10:/10s counter=10 record=open:10:10000:f1:run:f1 timer=B/K+9.999s", reply: "10"},
		{name: "and shows another server", before: "counter=9 record=closed:9:10000:f0:run:f0", info: "master_replid:00 run_id:f1", call: "read",
			after: "counter=9 record=open:9:10000:f1:run:f1 timer=N::delay_server/K+10s", reply: "[ -2], delay 10s"},
		{name: "stored zeros are no loss", before: "counter=9 record=closed:9:10000:00:run:f1",
			info: "master_replid:00 run_id:f1 second_repl_offset:7", call: "read", reply: "[ -2]"},
		{name: "stored zeros hide no loss", before: "counter=9 record=closed:9:10000:00:run:f0", info: "master_replid:00 run_id:f1", call: "read",
			after: "counter=9 record=open:9:10000:f1:run:f1 timer=N::delay_server/K+10s", reply: "[ -2], delay 10s"},
	},
	"outlast_address": {
		{name: "a term", before: free, call: "acquire B", caller: Evidence{Margin: 7 * time.Second},
			after: "lease=B:10:/10s counter=10 record=open:10:10000:e1 timer=B/K+16.999s", reply: "10"},
		{name: "a delay", before: vacant, call: "read", caller: Evidence{Margin: 7 * time.Second},
			after: vacant + " timer=N::delay_timer/K+17s", reply: "[ -2], delay 17s"},
	},
	"begin_delay": {
		{name: "for the longer TTL", before: "counter=9 record=open:9:20000:e1", call: "read",
			after: "counter=9 record=open:9:20000:e1 timer=N::delay_timer/K+20s", reply: "[ -2], delay 20s"},
		{name: "in the lease", call: "acquire B", caller: Evidence{Seen: 9}, noRights: true,
			after: "lease=N::delay_counter/10s counter=9", reply: "10000, delay 10s, restored"},
	},
	"restore_counter": {
		{name: "in silence without a loss", before: "counter=3 record=closed:9:10000:e1", call: "acquire B", caller: Evidence{Seen: 3, Known: 20},
			after: begun, reply: "10"},
		{name: "to what the caller knows during a delay", before: vacant + " timer=A/K+4s", call: "read", caller: Evidence{Known: 20},
			after: "counter=20 record=open:9:10000:e1 timer=A/K+4s", reply: "[ -2], delay 4s, restored"},
	},
	"wait_for_replicas": {
		{name: "unconfirmed", before: "counter=9 record=open:9:10000:d0", call: "read", caller: Evidence{ConfirmedReplID: "d0"},
			after: "counter=9 record=open:9:10000:unconfirmed timer=N::delay_server/K+10s", reply: "[ -2], delay 10s, unconfirmed"},
		{name: "confirmed", before: "counter=9 record=open:9:10000:unconfirmed timer=N::delay_server/K+4s", call: "read",
			caller: Evidence{ConfirmedReplID: "e1"}, after: vacant + " timer=N::delay_server/K+10s", reply: "[ -2], delay 10s"},
	},
	"wait_for_successor": {
		{name: "a release reserves", before: leading + ":for:b timer=A/K+4s", call: "release A", after: free + " timer=for:b/3s", reply: "1"},
		{name: "the successor", before: free + " timer=for:b/3s", call: "acquire B b_1", after: begun, reply: "10"},
		{name: "another", before: free + " timer=for:b/3s", call: "acquire B bb", reply: "3000"},
		{name: "another after an expiry", before: vacant + ":for:b timer=A/719h59m59s", call: "acquire B c", reply: "2000"},
		{name: "the successor after an expiry", before: vacant + ":for:b timer=A/719h59m59s", call: "acquire B b", after: begun, reply: "10"},
		{name: "another long after an expiry", before: vacant + ":for:b timer=A/719h59m57s", call: "acquire B c", after: begun, reply: "10"},
		{name: "another reads", before: free + " timer=for:b/3s", call: "read", caller: Evidence{Request: Request{Identity: "c"}},
			reply: "[ -2], 1 better"},
		{name: "the successor reads", before: free + ":ranks:5 timer=for:b/3s", call: "read",
			caller: Evidence{Request: Request{Identity: "b_1", Rank: 5, HasRank: true}}, reply: "[ -2]"},
	},
	"add_rank": {
		{name: "the first", before: free, call: "read", caller: rank(-1), after: free + ":ranks:-1", reply: "[ -2]"},
		{name: "a better one", before: free + ":ranks:5,3", call: "read", caller: rank(10), after: free + ":ranks:10,5", reply: "[ -2]"},
		{name: "the second best", before: free + ":ranks:5,3", call: "read", caller: rank(4), after: free + ":ranks:5,4", reply: "[ -2], 1 better"},
		{name: "not a third", before: free + ":ranks:5,3", call: "read", caller: rank(0), reply: "[ -2], 2 better"},
		{name: "not beside a successor", before: leading + ":for:b:ranks:7 timer=A/K+4s", call: "read", caller: rank(0),
			reply: "[" + tokens.Replace("A:9:") + " 4000]"},
	},
	"yield_to_better": {
		{name: "a worse rank", before: free + ":ranks:5", call: "acquire B", caller: rank(0), after: free + ":ranks:5,0", reply: "1, 1 better"},
		{name: "not for ever", before: free + ":ranks:5,0", call: "acquire B", caller: Evidence{Request: Request{HasRank: true, HasYielded: true}},
			after: begun, reply: "10"},
		{name: "not a successor", before: free + ":ranks:5 timer=for:b/3s", call: "acquire B b", caller: rank(0), after: begun, reply: "10"},
	},
	"drop_ranks": {
		{name: "worse ones stay", before: free + ":ranks:5,0", call: "acquire B", caller: rank(5),
			after: "lease=B:10:/10s counter=10 record=open:10:10000:e1:ranks:0 timer=B/K+9.999s", reply: "10"},
	},
	"drop_stale_reservation": {
		{name: "a follower drops it", before: free + " timer=for:b/K+4s", call: "read", after: free, reply: "[ -2]"},
	},
}

func TestRulesOfTheLockDelay(t *testing.T) {
	for rule, scenarios := range rules {
		if !strings.Contains(Delayed[Acquire].Text+Renew.Text, "local function "+rule+"(") {
			t.Errorf("no script has the function %s", rule)
		}
		for _, s := range scenarios {
			t.Run(rule+"/"+s.name, func(t *testing.T) { synctest.Test(t, s.run) })
		}
	}
}

var (
	delayKeys = []string{"lease", "counter", "record", "timer"}
	tokens    = strings.NewReplacer("A", strings.Repeat("a", TokenLength), "B", strings.Repeat("b", TokenLength),
		"N", strings.Repeat("c", TokenLength), "_", " ")
	anyNonce = regexp.MustCompile(`[0-9a-f]{40}::delay`)
)

func (s scenario) run(t *testing.T) {
	m, client := bubble.Redis(t)
	memredis.SetInfo(m, s.info, "master_replid:e1")
	if s.after == "" {
		s.after = s.before
	}
	setState(t, m, s.after)
	want := stateOf(m)
	setState(t, m, s.before)

	script, keys, args := s.command()
	reply, err := client().Eval(t.Context(), script.Text, keys, args...).Result()
	if got := describe(reply); err != nil || got != s.reply {
		t.Errorf("the reply is %q, %v; want %q", got, err, s.reply)
	}
	if got := stateOf(m); got != want {
		t.Errorf("the server has\n%swant\n%s", got, want)
	}
}

func (s scenario) command() (script *Script, keys []string, args []Arg) {
	words := append(strings.Fields(s.call), "", "")
	token, e := tokens.Replace(words[1]), s.caller
	e.TTL, e.Entry = 10*time.Second, Entry{ID: "1", Identity: words[2]}.String()
	if e.ConfirmedReplID == "" {
		e.ConfirmedReplID = AnyReplID
	}
	if keys = delayKeys; s.noRights {
		keys = keys[:2]
	}
	switch words[0] {
	case "renew":
		return Renew, []string{"lease", "timer"}, []Arg{token, 10_000, Milliseconds(TimerKeep) + 10_000}
	case "acquire":
		return Delayed[Acquire], keys, append([]Arg{token, 10_000, "", 0, ""}, e.Args()...)
	case "renew-copy":
		return RenewCopy, keys, append([]Arg{token, 10_000, 9}, e.Args()...)
	case "copy":
		return CopyTerm, keys, append([]Arg{token, 10_000, "", 10, false}, e.Args()...)
	case "prove":
		return CopyTerm, keys, append([]Arg{token, 10_000, "", 0, true}, e.Args()...)
	case "release":
		return Delayed[Release], keys, append([]Arg{token, ""}, e.Args()...)
	default:
		return Delayed[Read], keys, e.Args()
	}
}

func setState(t *testing.T, m *miniredis.Miniredis, state string) {
	m.FlushAll()
	for field := range strings.FieldsSeq(state) {
		key, rest, _ := strings.Cut(field, "=")
		value, ttl, expires := strings.Cut(rest, "/")
		if err := m.Set(key, tokens.Replace(value)); err != nil {
			t.Fatal(err)
		}
		if expires {
			d, err := time.ParseDuration(strings.Replace(ttl, "K+", TimerKeep.String(), 1))
			if err != nil {
				t.Fatal(err)
			}
			m.SetTTL(key, d)
		}
	}
}

func stateOf(m *miniredis.Miniredis) (state string) {
	for _, key := range m.Keys() {
		value, _ := m.Get(key)
		state += fmt.Sprintln(key, anyNonce.ReplaceAllString(value, "N::delay"), m.TTL(key))
	}
	return state
}

func describe(reply Reply) string {
	r, _ := ParseReport(reply)
	text := fmt.Sprint(r.Result)
	if r.Delay > 0 {
		text += fmt.Sprint(", delay ", r.Delay)
	}
	if r.Restored {
		text += ", restored"
	}
	if r.Better > 0 {
		text += fmt.Sprint(", ", r.Better, " better")
	}
	if r.Unconfirmed {
		text += ", unconfirmed"
	}
	return text
}
