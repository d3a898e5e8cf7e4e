// Package kubelease reads and writes the Kubernetes Lease of one candidate. It writes what client-go's LeaseLock writes, so the two
// exclude each other. Every write names the version that it replaces, so one that arrives late changes nothing.
package kubelease

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coordinationv1client "k8s.io/client-go/kubernetes/typed/coordination/v1"

	"github.com/ndyakov/go-redlock/internal/boottime"
	"github.com/ndyakov/go-redlock/internal/kube/kubeapi"
)

// Config names a Lease and its candidate.
type Config struct {
	Client          coordinationv1client.LeasesGetter
	Namespace, Name string
	Identity        string
	Labels          map[string]string
	Election        *kubeapi.Election
}

// Probe returns a read of a Lease, for kubeapi.ElectionConfig.ReadLease.
func Probe(client coordinationv1client.LeasesGetter, namespace, name string) func(context.Context) error {
	return func(ctx context.Context) error {
		_, err := client.Leases(namespace).Get(ctx, name, metav1.GetOptions{})
		return err
	}
}

// Client sends the requests for one Lease. It is safe for concurrent use.
type Client struct {
	Election *kubeapi.Election

	cfg    Config
	api    coordinationv1client.LeaseInterface
	latest atomic.Pointer[coordinationv1.Lease]
}

// New returns a Client. It does no I/O.
func New(cfg Config) *Client {
	return &Client{Election: cfg.Election, cfg: cfg, api: cfg.Client.Leases(cfg.Namespace)}
}

// Latest returns the Lease of the last answer, or nil. The caller must not change it.
func (c *Client) Latest() *coordinationv1.Lease { return c.latest.Load() }

// Read returns the Lease, or nil if there is none.
func (c *Client) Read(ctx context.Context, leaseDuration time.Duration) (*coordinationv1.Lease, error) {
	object, err := c.send(ctx, leaseDuration, c.get)
	switch {
	case apierrors.IsNotFound(err):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("reading the Kubernetes Lease: %w", err)
	}
	return object, nil
}

func (c *Client) get(ctx context.Context) (*coordinationv1.Lease, error) {
	return c.do(ctx, kubeapi.Read, func(ctx context.Context) (*coordinationv1.Lease, error) {
		return c.api.Get(ctx, c.cfg.Name, metav1.GetOptions{})
	})
}

// DryRun returns the error that a write over this Lease, which may be nil, would meet. It sends an update also for a Lease that does
// not exist, because that needs the rights both to update and to create.
func (c *Client) DryRun(ctx context.Context, over *coordinationv1.Lease, leaseDuration time.Duration) error {
	next := c.held(over, Claim{Began: time.Now(), LeaseDuration: leaseDuration})
	ctx, cancel := context.WithTimeout(ctx, max(leaseDuration*2/3, kubeapi.MinReadTimeout))
	defer cancel()
	_, err := c.api.Update(ctx, next, metav1.UpdateOptions{DryRun: []string{metav1.DryRunAll}})
	if err != nil {
		return fmt.Errorf("updating the Kubernetes Lease in a dry run: %w", err)
	}
	return nil
}

// TryWrite shows that this candidate can write, and returns the stored Lease. It changes only TrialAnnotation, which no candidate reads.
func (c *Client) TryWrite(ctx context.Context, over *coordinationv1.Lease, leaseDuration time.Duration) (*coordinationv1.Lease, error) {
	next := over.DeepCopy()
	// The version makes each value new. A write that changes nothing would not reach etcd.
	metav1.SetMetaDataAnnotation(&next.ObjectMeta, TrialAnnotation, over.ResourceVersion+" "+c.cfg.Identity)
	stored, _, err := c.write(ctx, over, next, leaseDuration)
	return stored, err
}

// write replaces over, which may be nil. It returns the stored Lease, and the moment before the request was sent.
func (c *Client) write(ctx context.Context, over, next *coordinationv1.Lease, leaseDuration time.Duration) (*coordinationv1.Lease, boottime.Instant, error) {
	sent := boottime.Now()
	var copies atomic.Int32
	object, err := c.send(ctx, leaseDuration, func(ctx context.Context) (*coordinationv1.Lease, error) {
		copies.Add(1)
		stored, err := c.put(ctx, over, next)
		if !isOvertaken(err) || copies.Load() == 1 {
			return stored, err
		}
		// Another copy may have succeeded. Its answer may come first, or never, so a read races it.
		if stored, readErr := c.get(ctx); readErr == nil && isResultOf(stored, next) {
			return stored, nil
		}
		return nil, err
	})
	if err != nil {
		return nil, sent, fmt.Errorf("writing the Kubernetes Lease: %w", err)
	}
	return object, sent, nil
}

func (c *Client) put(ctx context.Context, over, next *coordinationv1.Lease) (*coordinationv1.Lease, error) {
	return c.do(ctx, kubeapi.Write, func(ctx context.Context) (*coordinationv1.Lease, error) {
		if over == nil { // The version does not tell, because a fake clientset sets none.
			return c.api.Create(ctx, next.DeepCopy(), metav1.CreateOptions{})
		}
		return c.api.Update(ctx, next.DeepCopy(), metav1.UpdateOptions{})
	})
}

// isOvertaken reports whether a write has failed because another one came first.
func isOvertaken(err error) bool { return apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) }

// isResultOf reports whether stored has everything that the write of sent has set. Each write is
// unique by its holder and RenewTime, or by its TrialAnnotation.
func isResultOf(stored, sent *coordinationv1.Lease) bool {
	for key, value := range sent.Annotations {
		if stored.Annotations[key] != value {
			return false
		}
	}
	return equality.Semantic.DeepEqual(stored.Spec, sent.Spec)
}
