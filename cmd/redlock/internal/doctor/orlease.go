package doctor

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/conn"
	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock"
)

// With OrLease, a Redis that forgets or fails over gives no second leader. The question is whether it can carry a leader through an
// outage of the API server.

// inspectForOrLease is Manager.Inspect without the risks of Redis alone.
func inspectForOrLease(ctx context.Context, c *conn.Connection, o Options) (redlock.Verdict, error) {
	var clients []redlock.Node
	for _, n := range c.Nodes {
		clients = append(clients, n.Client)
	}
	m, err := redlock.NewWithConfig(redlock.Config{Volatile: true, OperationTimeout: c.Timeout}, clients...)
	if err != nil {
		return redlock.Verdict{}, err
	}
	defer m.Close()
	v, err := m.Inspect(ctx)
	if o.Keys != nil {
		if counter, _ := m.LastToken(ctx, o.Keys.Epoch); counter > wire.MaxSoundCounter { // Other checks report an error.
			record, _, _ := wire.DelayKeys(o.Keys.Lease)
			v.Faults = append(v.Faults, fmt.Errorf("the counter is %d, which is too high for an epoch: delete %s and %s", counter, o.Keys.Epoch, record))
		}
	}
	return redlock.Verdict{Faults: v.Faults}, err
}

// setupForOrLease says whether this Redis can carry a leader with OrLease. r must have all its findings and notes.
func setupForOrLease(r Report, servers []facts) Setup {
	const carry = " carry a leader through an API server outage"
	s := Setup{Kind: r.Setup.Kind, OrLease: true}
	lacksIDOrKeys := slices.ContainsFunc(r.Notes, func(note string) bool { return strings.HasPrefix(note, forDelay) })
	switch {
	case len(r.Findings) > 0:
		s.Advice = "Until the findings are fixed, this Redis may not" + carry + "."
	case lacksIDOrKeys:
		s.Advice = "This Redis cannot" + carry + ": see the notes. Handovers are still fast."
	case slices.ContainsFunc(servers, func(f facts) bool { return f.evicts }):
		s.CarriesLeader, s.Advice = true, "This Redis can"+carry+", unless it evicts the leader's keys: set maxmemory-policy noeviction."
	default:
		s.CarriesLeader, s.Advice = true, "This Redis can"+carry+"."
	}
	s.Advice = "A Kubernetes Lease decides who leads (OrLease). " + s.Advice
	return s
}
