package wire

import (
	"encoding/binary"
	"encoding/hex"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"
)

// TimerKeep is how long the timer of a lock delay outlives its term: KEEP in delay.lua.
const TimerKeep = 30 * 24 * time.Hour

// DelayKeys returns the keys of the record, the timer and the history for the lease at key.
func DelayKeys(key string) (record, timer, history string) {
	name := strings.TrimSuffix(key, ":lease")
	return name + ":term", name + ":timer", name + ":history"
}

// Expectation says whether a server without a record has lost it.
type Expectation string

const (
	ExpectNothing Expectation = ""
	ExpectSeen    Expectation = "seen"   // the caller has seen one there
	ExpectAlways  Expectation = "always" // the server may have forgotten everything
)

// AnyRun is the ConfirmedRun of a caller that needs no confirmation by replicas.
const AnyRun = "*"

// Evidence is what a caller knows of a lease on one node.
type Evidence struct {
	Note         string        // the Entry of the term, or ""
	TTL          time.Duration // of a delay
	Seen         uint64        // the highest value of the counter on this node
	SeenRun      string        // the run of the server that had this value, or ""
	Known        uint64        // the highest fencing token anywhere
	Expect       Expectation
	ConfirmedRun string // the run of the server whose writes the replicas have confirmed
}

// Args returns the last arguments of a script in Delayed, with a new nonce. What only delay.lua reads is one argument, and the
// nonce is not from crypto/rand, because a handover waits for both. A nonce must be unique, not secret.
func (e Evidence) Args() []Arg {
	var nonce [TokenLength / 2]byte
	for i := 0; i < len(nonce); i += 4 {
		binary.LittleEndian.PutUint32(nonce[i:], rand.Uint32())
	}
	rest := append(hex.AppendEncode(make([]byte, 0, 160), nonce[:]), ':')
	rest = strconv.AppendUint(rest, max(e.Known, e.Seen), 10)
	for _, field := range [...]string{string(e.Expect), e.ConfirmedRun, e.SeenRun} {
		rest = append(append(rest, ':'), field...)
	}
	return []Arg{e.Note, Milliseconds(e.TTL), e.Seen, string(rest)}
}

// Report is the reply of a script in Delayed. A release with nothing to report has the reply of the plain script.
type Report struct {
	Result Reply // of the plain script

	Delay time.Duration // for which nobody can acquire the lease although nobody has it
	Why   string        // of the Delay, for people
	Nonce string        // whose release ends the Delay

	Counter     uint64
	Raised      bool          // the script has raised the counter
	TTL         time.Duration // of the last term; 0 without a record
	Run         string        // the replication ID; "" if INFO is refused
	InfoRefusal string        // the error of INFO
	Unconfirmed bool          // the delay begins again until a caller names Run as its ConfirmedRun
}

var reasons = map[string]string{
	"":              "the lease was deleted or evicted",
	"delay timer":   "the lease and its timer were deleted or evicted",
	"delay counter": "Redis has lost data: its counter has gone back",
	"delay empty":   "Redis has no record of the lease, and may have lost its data",
	"delay server":  "Redis has restarted or failed over",
}

// ParseReport reads the reply of a script in Delayed. It reports false for any other.
func ParseReport(reply Reply) (Report, bool) {
	fields, _ := reply.([]Reply)
	if record, _ := reply.(string); strings.Count(record, ":") == 3 { // of usual_acquire.lua
		f := strings.Split(record, ":")
		fields = []Reply{f[1], f[1], f[2], f[3]}
	}
	if len(fields) != shortReport && len(fields) != fullReport {
		return Report{}, false
	}
	number := func(i int) int64 { n, _ := fields[i].(int64); return n }
	text := func(i int) string { s, _ := fields[i].(string); return s }
	ttl, _ := strconv.ParseInt(text(2), 10, 64)
	r := Report{Result: fields[0], TTL: time.Duration(ttl) * time.Millisecond, Run: text(3)}
	r.Counter, _ = strconv.ParseUint(text(1), 10, 64)
	if len(fields) == shortReport {
		return r, true
	}
	r.Unconfirmed, r.Raised, r.InfoRefusal = number(6) == 1, number(7) == 1, text(8)
	if ms := number(4); ms > 0 {
		timer := Decode(text(5))
		r.Delay, r.Why, r.Nonce = TTL(ms), reasons[timer.Metadata], timer.Token
	}
	return r, true
}

// The number of fields of a Report: without a delay or anything else unusual, and with all.
const shortReport, fullReport = 4, 9
