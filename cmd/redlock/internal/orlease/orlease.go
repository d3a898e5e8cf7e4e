// Package orlease recognises an election that a Kubernetes Lease decides. Redis has only a copy of its term, so somebody may lead
// although Redis shows nobody. The command has no Kubernetes client, and says how to ask instead.
package orlease

import (
	"context"
	"fmt"
	"regexp"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/scan"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock"
)

// Lease names a Kubernetes Lease. The zero Lease decides nothing. Its JSON names are part of the command's interface.
type Lease struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
}

// objectName matches what Kubernetes allows. Anybody may have written to Redis, and people paste our command into a shell.
var objectName = regexp.MustCompile(`^[a-z0-9][a-z0-9.-]{0,252}$`)

// Read returns the Lease that the candidates of an election have named. It is zero if Redis does not tell.
func Read(ctx context.Context, m *redlock.Manager, election scan.Name) Lease {
	if !objectName.MatchString(election.Namespace) {
		return Lease{}
	}
	key, _, _ := wire.DelayKeys(candidate.KeysOf(election.Namespace, election.Name).Lease)
	record, _, _ := m.Load(ctx, key) // The user may lack the right to this key.
	if name := wire.LeaseOfRecord(record); objectName.MatchString(name) {
		return Lease{election.Namespace, name}
	}
	return Lease{}
}

// Decides reports whether there is a Lease.
func (l Lease) Decides() bool { return l != Lease{} }

// Hint says how to find out who leads.
func (l Lease) Hint() string {
	return fmt.Sprintf("the Kubernetes Lease decides who leads: kubectl get lease -n %s %s", l.Namespace, l.Name)
}

// Reword returns what an entry of the history means. A term may outlast its copy.
func (l Lease) Reword(reason redlock.EndReason) redlock.EndReason {
	if l.Decides() && (reason == redlock.EndExpired || reason == redlock.EndGone) {
		return "left Redis"
	}
	return reason
}
