package redlockctrl

import (
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/fenced"
)

// FencedClient returns a client for your reconcilers, to use instead of that of GetClient. It is a [*fenced.Client], which stamps every
// write with the epoch of the term, and refuses to write an object that a later leader has written. Set [fenced.Fence.HideStamps] unless
// you read the stamps. Pass the context of Reconcile to each call. The client refuses to write on a follower, so give webhooks the
// client of GetClient.
//
// Without an address of Redis there are no epochs. FencedClient then returns the client of GetClient, and the log says so once.
func (m *Manager) FencedClient(fence fenced.Fence) (client.Client, error) {
	stamping, err := fence.Client(m.GetClient(), election.EpochFrom) // A bad Fence must fail without Redis too.
	if err != nil {
		return nil, err
	}
	if m.Lock != nil {
		return stamping, nil
	}
	m.logsUnfenced.Do(func() {
		m.GetLogger().WithName("redlock").Info("Writes are not fenced: Redis has no address, so there are no epochs")
	})
	return m.GetClient(), nil
}
