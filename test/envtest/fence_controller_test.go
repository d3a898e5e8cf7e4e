//go:build envtest

package envtest

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	authorizationv1 "k8s.io/api/authorization/v1"
	corev1apply "k8s.io/client-go/applyconfigurations/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/fenced"
	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

type fencedWrite func(context.Context, *fenced.Client) error

// inTerm calls write in a new term of an election.
func (w *world) inTerm(name string, write fencedWrite) error {
	api, err := fenced.Fence{}.Client(w.api, election.EpochFrom)
	if err != nil {
		return err
	}
	cfg := election.Config{Manager: w.manager(), Namespace: w.namespace, Name: name, QuorumFencing: true}
	return election.Lead(w.t.Context(), cfg, func(ctx context.Context) error { return write(ctx, api) })
}

// awaitingStepDown keeps the term after a write has failed, until the leader is told to step down or the limit has passed.
func awaitingStepDown(write fencedWrite, limit time.Duration) fencedWrite {
	return func(ctx context.Context, api *fenced.Client) error {
		err := write(ctx, api)
		if err != nil {
			backoff.Sleep(ctx, limit)
		}
		return err
	}
}

func TestLeaderGetsATermAboveARestoredObject(t *testing.T) {
	inBoth(t, short, func(t *testing.T, w *world) {
		installFence(t, w.api, w.namespace)
		for name, write := range map[string]fencedWrite{
			"update": func(ctx context.Context, c *fenced.Client) error {
				return c.Update(ctx, fencedObject(w.namespace, "update", "57"))
			},
			"delete": func(ctx context.Context, c *fenced.Client) error {
				return c.Delete(ctx, fencedObject(w.namespace, "delete", ""))
			},
			"apply": func(ctx context.Context, c *fenced.Client) error {
				return c.Apply(ctx, corev1apply.ConfigMap("apply", w.namespace), client.FieldOwner("test"), client.ForceOwnership)
			},
		} {
			checkRefused(t, w.api.Create(t.Context(), fencedObject(w.namespace, name, "57")), "")
			if err := w.inTerm(name, awaitingStepDown(write, wait.Timeout)); !errors.Is(err, election.ErrSteppedDown) {
				t.Errorf("%s in the first term: %v", name, err)
			}
			checkRefused(t, w.inTerm(name, write), "")
		}
		checkEpoch(t, w.api, fencedObject(w.namespace, "update", ""), "58")
	})
}

// The shard of a parent creates a child, which another shard with a lower epoch reconciles.
func TestShardsShareAnObjectAndEachFencesItsOwnLeaders(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1, short)
	installFence(t, w.api, w.namespace)
	child := verb{subject: aDeployment}.object(w.namespace, "child")
	var former []context.Context
	for _, shard := range []string{"group/0", "group/0", "group/0", "group/1", "group/1", "group/0"} {
		checkRefused(t, w.inTerm(shard, func(ctx context.Context, c *fenced.Client) error {
			former = append(former, context.WithoutCancel(ctx))
			if len(former) == 1 {
				return c.Create(ctx, child)
			}
			return updateStatus()(ctx, &writing{c, child, int32(len(former))})
		}), "")
	}
	for i, isLast := range []bool{false, false, false, false, true, true} {
		if err := fencing(withPolicy, w.api).Update(former[i], child); isLast && err != nil || !isLast && !isStale(err) {
			t.Errorf("a late write of the term at index %d: %v", i, err)
		}
	}
}

func TestFencedClientDoesWhatThePlainOneDoes(t *testing.T) {
	t.Parallel()
	plain, namespace := newNamespace(t)
	installFence(t, plain, namespace)
	ctx, api := t.Context(), during(t, plain, 3)

	d := newDeployment(t, api, namespace)
	var writers sync.WaitGroup
	for writer := range int64(9) {
		writers.Go(func() {
			for i := range int64(10) {
				changed := d.DeepCopyObject().(client.Object)
				changed.SetAnnotations(nil)
				setStatus(t, changed, 1+10*writer+i)
				checkRefused(t, api.Status().Patch(ctx, changed, client.MergeFrom(d)), "")
			}
		})
	}
	writers.Wait()

	for i, want := range []controllerutil.OperationResult{"created", "unchanged", "updated", "unchanged"} {
		cm := fencedObject(namespace, "cm", "")
		got, err := controllerutil.CreateOrUpdate(ctx, api.HidingStamps(), cm, func() error {
			cm.Annotations = map[string]string{"a": fmt.Sprint(i / 2)}
			return nil
		})
		if got != want || err != nil {
			t.Errorf("CreateOrUpdate %d: %s (%v), want %s", i, got, err, want)
		}
		checkEpoch(t, plain, cm, "3")
	}

	review := &authorizationv1.SubjectAccessReview{Spec: authorizationv1.SubjectAccessReviewSpec{
		Groups: []string{"system:masters"}, ResourceAttributes: &authorizationv1.ResourceAttributes{Verb: "get", Resource: "pods"},
	}}
	if err := api.Create(ctx, review); err != nil || !review.Status.Allowed {
		t.Errorf("the review says %v: %v", review.Status, err)
	}
}

func TestFencedClientOfAnOperatorWritesWithAndWithoutEpochs(t *testing.T) {
	besideLease(t, full, func(t *testing.T, w *world, by lockKind) {
		installFence(t, w.api, w.namespace)
		cm := fencedObject(w.namespace, "cm", "")
		checkRefused(t, w.api.Create(t.Context(), cm), "")
		p := w.startPod(by, func(p *plan) { p.Operator.Writes = cm.Name })
		p.await("wrote")
		epoch, lines := "1", 0
		if by == byLease {
			epoch, lines = "", 1
		}
		checkEpoch(t, w.api, cm, epoch)
		if n := p.stopAndCount("Writes are not fenced"); n != lines {
			t.Errorf("%d lines say that writes are not fenced, want %d", n, lines)
		}
	})
}
