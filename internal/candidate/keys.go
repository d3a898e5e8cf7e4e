package candidate

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/ndyakov/go-redlock/redlock"
)

// Keys are the Redis keys of one election or job. They share the hash tag {namespace/name}, and so a slot of a Redis Cluster.
//
// A name has one sequence of epochs, and two keys that count it. Jobs in Go must stay with Fence, because their released processes
// count there, and their documented Redis user may not write Epoch. The lock delay remembers the last epoch of either, so each
// continues where the other has stopped. Whoever reads or raises the counter by hand uses both.
type Keys struct {
	Lease   string
	Epoch   string // Elections count their epochs here. Nobody deletes this key.
	Fence   string // Jobs in Go count their epochs here.
	LastRun string

	// Control has the requests to a job in Go. Its lock has the channel of the lease, so a release wakes the job's replicas.
	Control      string
	ControlLock  string
	ControlFence string // ControlLock counts its fencing tokens here.
}

// NewKeys returns the keys of namespace/name. The namespace may be empty. An error begins with the name of a field.
func NewKeys(namespace, name string) (Keys, error) {
	if name == "" {
		return Keys{}, errors.New(`Name is "": the lease needs a name`)
	}
	if strings.ContainsAny(namespace, "{}/") {
		return Keys{}, fmt.Errorf("Namespace is %q: it must not contain { } or /", namespace)
	}
	if strings.ContainsAny(name, "{}") {
		return Keys{}, fmt.Errorf("Name is %q: it must not contain { or }", name)
	}
	return KeysOf(namespace, name), nil
}

// KeysOf returns the keys without checking the names.
func KeysOf(namespace, name string) Keys {
	tag := "{" + namespace + "/" + name + "}"
	return Keys{
		Lease: tag + ":lease", Epoch: tag + ":epoch", Fence: tag + ":fence", LastRun: tag + ":last-run",
		Control: tag + ":control", ControlLock: tag, ControlFence: tag + ":control-fence",
	}
}

// LastEpoch returns the epoch of the latest term or run, or 0.
func (k Keys) LastEpoch(ctx context.Context, m *redlock.Manager) (uint64, error) {
	return k.HighestCounter(func(key string) (uint64, error) { return m.LastToken(ctx, key) })
}

// HighestCounter calls get for both counters, and returns the higher result. The Redis user needs the right to one of them.
func (k Keys) HighestCounter(get func(key string) (uint64, error)) (uint64, error) {
	epoch, epochErr := get(k.Epoch)
	if epochErr != nil && !IsNoPermission(epochErr) {
		return 0, epochErr
	}
	fence, err := get(k.Fence)
	if IsNoPermission(err) {
		return epoch, epochErr
	}
	return max(epoch, fence), err
}
