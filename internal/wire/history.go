package wire

import (
	"fmt"
	"strconv"
	"strings"
)

// Entry is a term in the history: see lib/history.lua.
type Entry struct {
	ID         string // It is the same on all nodes.
	Start, End int64  // They count milliseconds since 1970.
	Fence      uint64 // It is 0 if the node does not know it.
	Reason     string // It has only letters, digits and spaces, and is "" until the term ends.
	Identity   string
}

// maxIdentity bounds the size of an entry.
const maxIdentity = 256

func (e Entry) String() string {
	identity := strings.ToValidUTF8(e.Identity[:min(len(e.Identity), maxIdentity)], "")
	return fmt.Sprintf("%s:%d:%d:%d:%s:%s", e.ID, max(e.Start, 0), e.Fence, max(e.End, 0), e.Reason, identity)
}

// ParseHistory reads the reply of the script History.
func ParseHistory(reply Reply) (entries []Entry) {
	list, _ := reply.([]Reply)
	var counter uint64
	for i, item := range list {
		text, _ := item.(string)
		if i == 0 {
			counter, _ = strconv.ParseUint(text, 10, 64)
		} else if f := strings.SplitN(text, ":", 6); len(f) == 6 {
			e := Entry{ID: f[0], Reason: f[4], Identity: f[5]}
			e.Start, _ = strconv.ParseInt(f[1], 10, 64)
			e.End, _ = strconv.ParseInt(f[3], 10, 64)
			if e.Fence, _ = strconv.ParseUint(f[2], 10, 64); i == 1 && e.Fence == 0 && e.Reason == "" {
				e.Fence = counter // The nodes agreed on this token in a second round, after the entry was written.
			}
			entries = append(entries, e)
		}
	}
	return entries
}
