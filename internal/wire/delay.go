package wire

import (
	"cmp"
	"strconv"
	"strings"
	"time"
)

// TimerKeep is how long the timer and the history outlive a term: KEEP in lib/timer.lua.
const TimerKeep = 30 * 24 * time.Hour

// ConnectionLifetime is for how long a contender with an AddressTTL may use a connection.
const ConnectionLifetime = 5 * time.Second

// ClientOfConnect is the IdentitySuffix of a Sentinel client of package connect. Its options do not show its timeouts.
const ClientOfConnect = "redlock"

// DelayKeys returns the keys of the record, the timer and the history for the lease at key.
func DelayKeys(key string) (record, timer, history string) {
	name := strings.TrimSuffix(key, ":lease")
	return name + ":term", name + ":timer", name + ":history"
}

// RecordKey and TimerKey are the indexes of the record and the timer in the result of ScriptKeys.
const RecordKey, TimerKey = 2, 3

// ScriptKeys returns the keys of History and of the scripts in Delayed: see lib/node.lua. counterKey may be "".
func ScriptKeys(key, counterKey string) []Arg {
	record, timer, history := DelayKeys(key)
	return []Arg{key, cmp.Or(counterKey, key), record, timer, history}
}

// Expectation says whether a server without a record has lost it.
type Expectation string

const (
	ExpectNothing Expectation = ""
	ExpectSeen    Expectation = "seen"   // The caller has seen a record on this server.
	ExpectAlways  Expectation = "always" // The server may have forgotten everything.
)

// AnyReplID is the ConfirmedReplID of a caller that needs no confirmation by replicas.
const AnyReplID = "*"

// The last argument of a script in Delayed is what INFO has said outside the script, or one of these.
const (
	AskInfo     = ""        // The script calls INFO, and fails with the code NoInfo if the server refuses that.
	WithoutInfo = "refused" // The script does not call INFO.
)

// NoInfo is the code of an error: see AskInfo.
const NoInfo = "NOINFO"

// Evidence is what a caller knows of a lease on one node. A ReplID is a replication ID, which changes when a server restarts or is
// promoted.
type Evidence struct {
	Entry           string        // This is the term's entry in the history, or "".
	TTL             time.Duration // A delay lasts this long.
	Margin          time.Duration // Every timer outlasts its TTL by this much.
	Seen            uint64        // This is the highest counter that the caller has seen on this node.
	SeenReplID      string        // It names the server that had this counter, or is "".
	Known           uint64        // This is the highest fencing token that the caller knows from any node.
	Expect          Expectation
	ConfirmedReplID string // It names the server whose writes the replicas have confirmed.
	Request         Request
}

// Args returns the last arguments of a script in Delayed, with a new nonce: see evidence in lib/delay.lua.
func (e Evidence) Args() []Arg {
	return []Arg{
		e.Entry, NewToken(), Milliseconds(e.TTL), e.Seen, e.SeenReplID, max(e.Known, e.Seen), string(e.Expect), e.ConfirmedReplID,
		Milliseconds(e.Margin), e.Request.rank(), e.Request.HasYielded, e.Request.Identity, e.Request.KeepsTimer, e.Request.LeaseName, AskInfo,
	}
}

// Report is the reply of a script in Delayed.
type Report struct {
	Result Reply // This is the reply that the script gives without a lock delay.

	Delay time.Duration // For this long nobody can acquire the lease, although nobody has it.
	Why   string        // It explains the Delay to people.
	Nonce string        // A release with this token ends the Delay.

	Counter     uint64
	Restored    bool          // The script has raised the counter, and there is evidence of a loss.
	TTL         time.Duration // This is the TTL of the last term, or 0 without a record.
	ReplID      string        // It is "" for a server without an ID: see Server.
	Unconfirmed bool          // The delay begins again until a caller names ReplID as its ConfirmedReplID.

	// These mean the same as in the type Result.
	Better           int
	Reserved         bool
	ReservedForOther bool

	// These two are exact only for a Request with a LeaseName.
	RunID     string
	IsReplica bool
}

var reasons = map[string]string{
	"":              "the lease was deleted or evicted",
	"delay timer":   "the lease and its timer were deleted or evicted",
	"delay counter": "Redis has lost data: its counter has gone back",
	"delay empty":   "Redis has no record of the lease, and may have lost its data",
	"delay server":  "Redis has restarted or failed over",
}

// reportFields is the length of the list that report in lib/delay.lua returns.
const reportFields = 13

// ParseReport reads the reply of a script in Delayed. Any other reply becomes the Result, and ParseReport reports false.
func ParseReport(reply Reply) (Report, bool) {
	fields, _ := reply.([]Reply)
	if len(fields) != reportFields {
		return Report{Result: reply}, false
	}
	number := func(i int) int64 { n, _ := fields[i].(int64); return n }
	text := func(i int) string { s, _ := fields[i].(string); return s }
	r := Report{Result: fields[0], Restored: number(4) == 1, ReplID: text(6), Unconfirmed: number(7) == 1}
	r.Better, r.Reserved, r.ReservedForOther = int(number(8)), number(9) == 1, number(12) == 1
	r.RunID, r.IsReplica = text(10), number(11) == 1
	if ms := number(1); ms > 0 {
		timer := Decode(text(2))
		r.Delay, r.Why, r.Nonce = TTL(ms), reasons[timer.Metadata], timer.Token
	}
	r.Counter, _ = strconv.ParseUint(text(3), 10, 64)
	ttl, _ := strconv.ParseInt(text(5), 10, 64)
	r.TTL = time.Duration(ttl) * time.Millisecond
	return r, true
}
