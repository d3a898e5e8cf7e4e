package doctor

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/wire"
)

const historyRules = "+lpush +lindex +lset +ltrim +lrange"

// findForbiddenWrites asks the ACL about the writes that cannot be tried on an election that has a leader. The answer also names
// the command, which the error of a script does not in Redis 7.0.
func (n *nodeCheck) findForbiddenWrites(ctx context.Context, keys candidate.Keys) {
	writes := [][]string{
		{"SET", keys.Lease, "x"}, {"PEXPIRE", keys.Lease, "1"}, {"DEL", keys.Lease}, {"INCR", keys.Epoch},
		{"PUBLISH", wire.ReleaseChannel(keys.Lease), ""},
	}
	for _, command := range n.forbidden(ctx, writes) {
		name, target, mark := command[0], command[1], "~"
		if name == "PUBLISH" {
			mark = "&"
		}
		n.find(fmt.Sprintf("the Redis user may not %s %s: allow it with ACL SETUSER and +%s %s%s", name, target, strings.ToLower(name), mark, target))
	}
}

// inferFromRights adds the notes that a trial term would give, for a user that may not lead one.
func (n *nodeCheck) inferFromRights(ctx context.Context, keys candidate.Keys) {
	_, _, key := wire.DelayKeys(keys.Lease)
	writes := [][]string{{"LPUSH", key, "x"}, {"LSET", key, "0", "x"}, {"LINDEX", key, "0"}, {"LTRIM", key, "0", "1"}}
	if len(n.forbidden(ctx, writes)) > 0 {
		n.note(forHistory, fmt.Sprintf("terms are not stored: the Redis user needs ~%s %s", key, historyRules))
	}
}

// forbidden returns the commands that the user may not send. It returns none if the server cannot tell.
func (n *nodeCheck) forbidden(ctx context.Context, commands [][]string) (forbidden [][]string) {
	args := make([]wire.Arg, len(commands))
	for i, command := range commands {
		text, err := json.Marshal(command)
		if err != nil {
			panic(err) // Marshal accepts every list of strings.
		}
		args[i] = text
	}
	positions, _ := n.Client.Eval(ctx, wire.MissingRights.Text, nil, args...).Int64Slice()
	for _, i := range positions {
		forbidden = append(forbidden, commands[i-1])
	}
	return forbidden
}
