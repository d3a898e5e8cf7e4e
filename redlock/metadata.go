package redlock

import (
	"context"
	"fmt"
	"strconv"

	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// SetMetadata replaces the metadata of the lease that this Lock holds. The fencing token and the TTL stay the same. metadata may have up to
// MaxMetadata bytes. The next lease begins with the WithMetadata value again.
//
// It returns nil when a majority of the nodes has stored the metadata. Manager.Holder then returns it, and every Watch with
// Metadata set is woken. It returns ErrNotHeld if there is no lease, and ErrLockLost if the lease is lost.
//
// If too few nodes respond, it returns a *QuorumError that matches ErrInconclusive; if ctx ends first, ctx's error. The lease is then still
// held, and Holder may return the old or the new metadata. Call SetMetadata again. With concurrent calls, the last one wins.
func (l *Lock) SetMetadata(ctx context.Context, metadata string) error {
	if l.invalid != nil {
		return l.invalid
	}
	if len(metadata) > MaxMetadata {
		return invalid("metadata", fmt.Sprintf("%d bytes", len(metadata)), fmt.Sprintf(
			"at most %d bytes are stored with a lease", MaxMetadata))
	}
	if err := l.m.checkReady(ctx); err != nil {
		return failed(opSetMetadata, l.key, err)
	}
	t, s := l.current()
	if s != held {
		return failed(opSetMetadata, l.key, s.cause())
	}
	l.mu.Lock()
	t.metadata = replacedMetadata{revision: t.metadata.revision + 1, text: metadata}
	fence, revision := strconv.FormatUint(t.fence, 10), strconv.FormatUint(t.metadata.revision, 10)
	l.mu.Unlock()

	return t.ask(ctx, opSetMetadata, l.key, func(_ *peer, c *transport.Command) {
		c.CallScript(wire.Metadata, []wire.Arg{l.keyArg}, t.lease.tokenArg, fence, revision, metadata, l.channelArg)
	})
}

// replacedMetadata is metadata that was set after the acquisition. Because of the revision, a late command does not replace newer
// metadata, and readers know which node has the latest.
type replacedMetadata struct {
	revision uint64 // revision is 0 if the metadata was never replaced.
	text     string
}
