package doctor

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/conn"
	"github.com/ndyakov/go-redlock/internal/candidate"
)

// rightsScript returns the indexes of the commands that the user may not send; none before Redis 7, which cannot check this.
const rightsScript = `
if not redis.acl_check_cmd then return {} end
local missing = {}
for i, command in ipairs(ARGV) do
  if not redis.acl_check_cmd(unpack(cjson.decode(command))) then missing[#missing + 1] = i end
end
return missing`

// neededRights returns the commands that candidates send, as docs/acl.md lists them.
func neededRights(keys candidate.Keys) [][]string {
	lease, epoch, channel := keys.Lease, keys.Epoch, sibling(keys, "released")
	return [][]string{
		{"GET", lease}, {"SET", lease, "x"}, {"DEL", lease}, {"PTTL", lease}, {"PEXPIRE", lease, "1"},
		{"GET", epoch}, {"SET", epoch, "1"}, {"INCR", epoch}, {"PTTL", epoch},
		{"PUBLISH", channel, ""}, {"SUBSCRIBE", channel}, {"UNSUBSCRIBE", channel}, {"PING"},
	}
}

// sibling returns another name in the slot of an election.
func sibling(keys candidate.Keys, ending string) string {
	return strings.TrimSuffix(keys.Lease, "lease") + ending
}

// rightsForDelay returns the commands without which candidates have only their own observations for the lock delay.
func rightsForDelay(keys candidate.Keys) [][]string {
	return [][]string{{"SET", sibling(keys, "term"), "x"}, {"SET", sibling(keys, "timer"), "x"}, {"INFO"}}
}

func rightsForHistory(keys candidate.Keys) [][]string {
	key := sibling(keys, "history")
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
	missing, err := n.Client.Eval(ctx, rightsScript, nil, args...).Int64Slice()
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
