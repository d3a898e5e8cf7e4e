package model

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/wire"
)

const (
	leaseKey   = "{k}:lease"
	counterKey = "{k}:epoch"
)

var scripts = map[string]*wire.Script{"propose": wire.Propose, "agree": wire.Agree, "renew": wire.Renew, "release": wire.Release}

// TestNodesDoWhatTheScriptsDo executes the same steps with the scripts of package redlock and with the model, from every state of
// a node. Answers and new states must be the same, also for a model and scripts with the same error.
func TestNodesDoWhatTheScriptsDo(t *testing.T) {
	server := miniredis.RunT(t)
	c := redis.NewClient(&redis.Options{Addr: server.Addr()})
	defer func() { _ = c.Close() }()
	const us, lasts = 1, 1
	for _, script := range []struct {
		name     string
		fault    fault
		old, new string // of the text, for the fault
		args     func(token uint8) []any
		run      func(n *node, token uint8, f fault) any
	}{
		{name: "propose", args: proposeArgs, run: func(n *node, token uint8, _ fault) any {
			if granted, last := n.propose(us, token-1); granted {
				return fmt.Sprint(last)
			}
			return refused
		}},
		{name: "agree", args: agreeArgs, run: runAgree},
		{name: "agree", args: agreeArgs, run: runAgree, fault: agreeWithoutToken,
			old: "if has_token(held, token) then return held end", new: "if held then return held end"},
		{name: "agree", args: agreeArgs, run: runAgree, fault: storeOldToken,
			old: "if not less(counter, fence) then return stored == fence and 1 or 0 end"},
		{name: "renew", args: renewArgs, run: runRenew},
		{name: "renew", args: renewArgs, run: runRenew, fault: renewalRecreates,
			old: "local held, refusal = own_lease(token)\nif", new: "redis.call('SET', KEYS[1], token .. '::', 'NX') local held, refusal = own_lease(token) if"},
		{name: "release", args: func(uint8) []any { return []any{""} }, run: runRelease},
		{name: "release", args: func(uint8) []any { return []any{""} }, run: runRelease, fault: releaseWithoutCompare,
			old: "if has_token(held, token) then return held end", new: "if held then return held end"},
	} {
		t.Run(fmt.Sprintf("%s, fault %d", script.name, script.fault), func(t *testing.T) {
			text, keys := scripts[script.name].Text, []string{leaseKey, counterKey}
			if script.name == "renew" {
				keys = keys[:1] // the model has no timer
			}
			if !strings.Contains(text, script.old) {
				t.Fatalf("the script has no %q to break", script.old)
			}
			text = strings.Replace(text, script.old, script.new, 1)
			for _, before := range everyNode() {
				for token := uint8(1); token <= 3; token++ {
					store(server, &before)
					reply, err := c.Eval(t.Context(), text, keys, append([]any{tokenOf(us)}, script.args(token)...)...).Result()
					if err != nil {
						t.Fatal(err)
					}
					after := before
					want := script.run(&after, token, script.fault)
					if _, isTTL := reply.(int64); isTTL && want == refused {
						reply = refused
					}
					if got := diff(server, &after); reply != want || got != "" {
						t.Errorf("%+v, token %d: the script answers %v, the model %v; %s", before, token, reply, want, got)
					}
				}
			}
		})
	}
}

// refused is the TTL of another client's lease.
const refused = "refused"

func proposeArgs(token uint8) []any {
	return []any{ttlOf(0), "", fmt.Sprint(token - 1), fmt.Sprint(token)}
}
func agreeArgs(token uint8) []any { return []any{fmt.Sprint(token)} }
func renewArgs(uint8) []any       { return []any{ttlOf(1)} }

func runAgree(n *node, token uint8, f fault) any { return int64(bit(n.agree(1, token, f))) }
func runRenew(n *node, _ uint8, f fault) any     { return int64(bit(n.renew(1, 1, f))) }
func runRelease(n *node, _ uint8, f fault) any   { return int64(bit(n.release(1, f))) }

// everyNode returns all states of a node that scripts can distinguish.
func everyNode() (all []node) {
	for counter := range uint8(4) {
		all = append(all, node{counter: counter})
		for owner := uint8(1); owner <= 2; owner++ {
			for fence := range uint8(4) {
				all = append(all, node{counter: counter, owner: owner, fence: fence})
			}
		}
	}
	return all
}

func tokenOf(owner uint8) string { return strings.Repeat(fmt.Sprint(owner), 40) }

// ttlOf returns the TTL of a key in the server, in milliseconds.
func ttlOf(lasts uint8) int64 { return (int64(lasts) + 1) * 10_000 }

func valueOf(n *node) string {
	if n.fence == 0 {
		return tokenOf(n.owner) + "::"
	}
	return fmt.Sprintf("%s:%d:", tokenOf(n.owner), n.fence)
}

func store(server *miniredis.Miniredis, n *node) {
	server.FlushAll()
	if n.counter > 0 {
		_ = server.Set(counterKey, fmt.Sprint(n.counter))
	}
	if n.owner != 0 {
		_ = server.Set(leaseKey, valueOf(n))
		server.SetTTL(leaseKey, time.Duration(ttlOf(n.lasts))*time.Millisecond)
	}
}

// diff returns the differences between the server and n, or "".
func diff(server *miniredis.Miniredis, n *node) string {
	var want, got []string
	if n.counter > 0 {
		want = append(want, fmt.Sprint("counter ", n.counter))
	}
	if n.owner != 0 {
		want = append(want, fmt.Sprint("key ", valueOf(n), " for ", time.Duration(ttlOf(n.lasts))*time.Millisecond))
	}
	if v, err := server.Get(counterKey); err == nil && v != "0" {
		got = append(got, "counter "+v)
	}
	if v, err := server.Get(leaseKey); err == nil {
		got = append(got, fmt.Sprint("key ", v, " for ", server.TTL(leaseKey)))
	}
	if slices.Equal(want, got) {
		return ""
	}
	return fmt.Sprintf("the server has %q, the model %q", got, want)
}
