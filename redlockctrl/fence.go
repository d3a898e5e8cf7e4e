package redlockctrl

import (
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/fenced"
)

// FencedClient replaces GetClient for your reconcilers. It returns a [*fenced.Client], which stamps every write with the current epoch, and
// refuses to write an object that a later leader has written. Set [fenced.Fence.HideStamps] unless you read the stamps. Pass the Reconcile
// context to each call. Writes fail on a follower, so use GetClient in webhooks.
//
// Without a Redis address there are no epochs, so writes are not fenced. FencedClient then returns the plain client, and logs this once.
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
