//go:build envtest

package envtest

import (
	"fmt"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ndyakov/go-redlock/internal/testkit/defaultlog"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

const removalWarning = "another client removes the stamp"

// Each change would wake the other controller, whose change would wake ours.
func TestRoleWithoutGetDoesNotFightOverAnnotations(t *testing.T) {
	t.Parallel()
	plainAndFenced(t, func(t *testing.T, wrap wrapper) {
		api, namespace := newNamespace(t)
		ctx, c := inEpoch(t, 1), wrap(allowedTo(t, api, namespace, "patch", "update"))
		for i, name := range []string{"Update", "merge patch", "Apply with force", "status Update", "status Apply"} {
			v, changes := verbNamed(name), 0
			stored := v.object(namespace, fmt.Sprint("verb-", i))
			must.Succeed(t, api.Create(ctx, stored))
			for range 3 {
				version := stored.GetResourceVersion()
				must.Succeed(t, v.write(ctx, &writing{c, stored.DeepCopyObject().(client.Object), 1}))
				must.Succeed(t, api.Get(ctx, client.ObjectKeyFromObject(stored), stored))
				if stored.GetResourceVersion() != version {
					changes++
				}
				stored.SetAnnotations(map[string]string{"team": "b"})
				must.Succeed(t, api.Update(ctx, stored))
			}
			if changes != 1 {
				t.Errorf("%s: three equal writes change the object %d times", name, changes)
			}
		}
	})
}

func TestWriteThatLeavesNoStampCausesNoWarning(t *testing.T) {
	plainAndFenced(t, func(t *testing.T, wrap wrapper) {
		api, namespace := newNamespace(t)
		for i, row := range []struct {
			verb string
			by   client.Client
		}{
			{"binding", api},
			{"Create of a Binding", api},
			{"eviction", api},
			{"Update", client.NewDryRunClient(api)},
			{"status Update", client.NewDryRunClient(api)},
		} {
			t.Run(row.verb, func(t *testing.T) {
				log := defaultlog.Record(t)
				ctx, v, c := inEpoch(t, 1), verbNamed(row.verb), wrap(row.by)
				obj := v.object(namespace, fmt.Sprint("verb-", i))
				obj.SetFinalizers([]string{"redlock.example/keep"})
				must.Succeed(t, api.Create(ctx, obj))
				must.Succeed(t, v.write(ctx, &writing{c, obj, 1}))
				must.Succeed(t, patchLabel(ctx, &writing{c, obj, 2}))
				log.Want(0, removalWarning)
			})
		}
	})
}

func TestRemovedStampCausesAWarning(t *testing.T) {
	api, namespace := newNamespace(t)
	for i, name := range []string{"Update", "Apply with force", "scale patch", "Delete with a finalizer"} {
		t.Run(name, func(t *testing.T) {
			log := defaultlog.Record(t)
			ctx, v, c := inEpoch(t, 1), verbNamed(name), fencing(withoutPolicy, api)
			obj := v.object(namespace, fmt.Sprint("verb-", i))
			must.Succeed(t, api.Create(ctx, obj))
			must.Succeed(t, v.write(ctx, &writing{c, obj, 2}))
			must.Succeed(t, verbNamed("JSON patch that removes all annotations").write(ctx, &writing{api, obj, 0}))
			must.Succeed(t, patchLabel(ctx, &writing{c, obj, 3}))
			log.Want(1, removalWarning)
		})
	}
}
