//go:build model

package twostores

import (
	"slices"
	"time"

	"github.com/ndyakov/go-redlock/internal/kube/orlease"
)

const tick = time.Second

func toDuration(ticks uint8) time.Duration { return time.Duration(ticks) * tick }

func toTicks(d time.Duration) uint8 { return uint8(d / tick) }

// version is all that matters of the version that a follower has read.
type version uint8

const (
	neverRead version = iota
	outdated          // somebody has written since
	latest
	notFound
)

// The names that package orlease sees.
var (
	versionNames = []string{neverRead: "", outdated: "outdated", latest: "latest", notFound: nameOfMissingVersion()}
	serverNames  = []string{noServer: "", 1: "first", 2: "second"}
)

func nameOfMissingVersion() string {
	var f orlease.Follower
	f.RecordMissing(0)
	return f.Lease.Version
}

// view is a orlease.Follower in a few bytes. It leaves out what only makes a follower wait or ask, because in the model a follower may
// wait, and a leader may stop, at any time. Stock and old Pods use only version and unchanged.
type view struct {
	version    version
	isHeld     bool
	duration   uint8
	mark       serverID
	needsRedis bool

	unchanged uint8
	redis     orlease.Redis
	otherFor  uint8
	isProven  bool
}

func (v view) follower() orlease.Follower {
	f := orlease.Follower{
		Lease:        v.lease(),
		Unchanged:    toDuration(v.unchanged),
		Redis:        v.redis,
		OtherFor:     toDuration(v.otherFor),
		HasCopyEnded: v.isProven,
	}
	if v.version == outdated { // the worst that it may have been: the next read must reset it
		f.Unchanged = toDuration(maxOutage)
	}
	return f
}

func (v view) lease() orlease.Lease {
	return orlease.Lease{
		Version:       versionNames[v.version],
		IsHeld:        v.isHeld,
		Duration:      toDuration(v.duration),
		Server:        serverNames[v.mark],
		LeaseDuration: toDuration(leaseDuration),
		NeedsRedis:    v.needsRedis,
	}
}

// viewOf cuts each duration at the longest one that it is compared with.
func viewOf(f *orlease.Follower) view {
	return view{
		version:    version(slices.Index(versionNames, f.Lease.Version)),
		isHeld:     f.Lease.IsHeld,
		duration:   toTicks(f.Lease.Duration),
		mark:       serverID(slices.Index(serverNames, f.Lease.Server)),
		needsRedis: f.Lease.NeedsRedis,
		unchanged:  min(toTicks(f.Unchanged), max(toTicks(f.Lease.Duration), leaseDuration)),
		redis:      f.Redis,
		otherFor:   min(toTicks(f.OtherFor), leaseDuration),
		isProven:   f.HasCopyEnded,
	}
}

// isOf reports whether a write over this view would be accepted.
func (v view) isOf(l lease) bool {
	if l.exists {
		return v.version == latest
	}
	return v.version == notFound
}
