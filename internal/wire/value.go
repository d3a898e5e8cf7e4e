// Package wire defines what a lease is in Redis: its stored value, and the scripts that read and write it.
package wire

import (
	"crypto/rand"
	"encoding/hex"
	"math"
	"strconv"
	"strings"
	"time"
)

// TokenLength is the length of an ownership token: 20 bytes in hexadecimal.
const TokenLength = 40

// NewToken returns a new ownership token. Whoever knows it can release the lease, so it must not appear in any log or
// error.
func NewToken() string {
	var b [TokenLength / 2]byte
	rand.Read(b[:]) // It never returns an error, because the runtime ends the process instead.
	var text [TokenLength]byte
	hex.Encode(text[:], b[:])
	return string(text[:])
}

// Form is the form of a stored value.
type Form int

const (
	Bare    Form = iota // The value is the token alone, as other Redlock clients write it.
	Pending             // The value is token::metadata, until a majority has agreed on the fencing token.
	Full                // The value is token:fence:metadata, or token:fence.revision:metadata.
)

// Value is the stored value of a lease.
type Value struct {
	Form      Form
	Token     string // Every acquisition has a new one.
	Requested bool   // The holder is asked to release the lease. A '!' then replaces the first colon.
	Fence     uint64
	Revision  uint64 // It grows when the metadata is replaced, and is 0 before that.
	Metadata  string
}

// Encode returns v as it is stored.
func (v Value) Encode() string {
	if v.Form == Bare {
		return v.Token
	}
	header := ":"
	if v.Requested {
		header = "!"
	}
	if v.Form == Full {
		header += strconv.FormatUint(v.Fence, 10)
	}
	if v.Revision > 0 {
		header += "." + strconv.FormatUint(v.Revision, 10)
	}
	return v.Token + header + ":" + v.Metadata
}

// Decode reads a stored value. One in another form, such as that of another client, has neither fence nor metadata.
func Decode(stored string) Value {
	if len(stored) <= TokenLength || stored[TokenLength] != ':' && stored[TokenLength] != '!' {
		return Value{Token: stored}
	}
	v := Value{Form: Full, Token: stored[:TokenLength], Requested: stored[TokenLength] == '!'}
	header, metadata, ok := strings.Cut(stored[TokenLength+1:], ":")
	number, revision, _ := strings.Cut(header, ".")
	fence, err := strconv.ParseUint(number, 10, 64)
	switch {
	case ok && header == "":
		v.Form, v.Metadata = Pending, metadata
	case ok && err == nil:
		v.Fence, v.Metadata = fence, metadata
		v.Revision, _ = strconv.ParseUint(revision, 10, 64)
	}
	return v
}

// ReleaseChannel returns the channel on which the release of the lease at key is published. The channel of an election
// is {ns/name}:released, for the lease {ns/name}:lease.
func ReleaseChannel(key string) string {
	return strings.TrimSuffix(key, ":lease") + ":released"
}

// Milliseconds returns d in whole milliseconds, rounded up: a key must not expire before its lease.
func Milliseconds(d time.Duration) int64 {
	return int64((d + time.Millisecond - 1) / time.Millisecond)
}

// TTL returns the reply of PTTL as a duration: 0 if there is no key, Forever if it does not expire.
func TTL(ms int64) time.Duration {
	switch {
	case ms == -2:
		return 0
	case ms == -1, ms > int64(Forever/time.Millisecond):
		return Forever
	default:
		return max(time.Duration(ms)*time.Millisecond, 1)
	}
}

// Forever is the TTL of a key that does not expire.
const Forever = time.Duration(math.MaxInt64)

// MetadataNotice is published on the release channel for new metadata. Any other message means a release.
const MetadataNotice = "metadata"
