package doctor

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/conn"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/wire"
)

// neededRights returns the commands that candidates send, as docs/acl.md lists them.
func neededRights(keys candidate.Keys) [][]string {
	lease, epoch, channel := keys.Lease, keys.Epoch, wire.ReleaseChannel(keys.Lease)
	return [][]string{
		{"GET", lease}, {"SET", lease, "x"}, {"DEL", lease}, {"PTTL", lease}, {"PEXPIRE", lease, "1"},
		{"GET", epoch}, {"SET", epoch, "1"}, {"INCR", epoch}, {"PTTL", epoch},
		{"PUBLISH", channel, ""}, {"SUBSCRIBE", channel}, {"UNSUBSCRIBE", channel}, {"PING"},
	}
}

// rightsForDelay returns the commands without which candidates have only their own observations for the lock delay.
func rightsForDelay(keys candidate.Keys) [][]string {
	record, timer, _ := wire.DelayKeys(keys.Lease)
	return [][]string{{"SET", record, "x"}, {"SET", timer, "x"}, {"INFO"}}
}

func rightsForHistory(keys candidate.Keys) [][]string {
	_, _, key := wire.DelayKeys(keys.Lease)
	return [][]string{{"LPUSH", key, "x"}, {"LSET", key, "0", "x"}, {"LINDEX", key, "0"}, {"LTRIM", key, "0", "1"}}
}

// rightsForJobs returns the commands that redlock run --once sends as well.
func rightsForJobs(keys candidate.Keys) [][]string {
	return [][]string{{"GET", keys.LastRun}, {"SET", keys.LastRun, "x"}, {"PTTL", keys.LastRun}}
}

// missingRights returns a finding for every command that the user may not send. Scripts that may not run at all are a finding of
// Manager.Verify.
func missingRights(ctx context.Context, n conn.Node, needed [][]string) (findings []string) {
	args := make([]any, len(needed))
	for i, command := range needed {
		text, err := json.Marshal(command)
		if err != nil {
			panic(err) // strings
		}
		args[i] = text
	}
	missing, err := n.Client.Eval(ctx, wire.MissingRights.Text, nil, args...).Int64Slice()
	if err != nil {
		return nil
	}
	for _, i := range missing {
		command := needed[i-1]
		rule := "+" + strings.ToLower(command[0])
		if len(command) > 1 && strings.HasSuffix(command[0], "SUBSCRIBE") || command[0] == "PUBLISH" {
			rule += " &" + command[1]
		} else if len(command) > 1 {
			rule += " ~" + command[1]
		}
		findings = append(findings, fmt.Sprintf("%s: the Redis user may not %s: allow it with ACL SETUSER and %s",
			n.Name, strings.Join(command[:min(2, len(command))], " "), rule))
	}
	return findings
}
