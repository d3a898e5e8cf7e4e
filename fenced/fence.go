package fenced

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// DefaultAnnotation is the default of Fence.Annotation.
const DefaultAnnotation = "redlock.ndyakov.github.io/epoch"

// Fence configures a [Client], and the policy if you need one. All clients of an election, and their policy, need the same
// Annotation. The zero value works, but new programs should set HideStamps.
type Fence struct {
	// Annotation is the annotation key for the epoch, such as "billing.example.com/epoch". Default: DefaultAnnotation.
	//
	// Keep the part after the slash to 60 characters. The elections are stored under this key plus "-of" and "-by", and Kubernetes allows
	// 63. With a longer key, the epochs of all elections are compared with each other, a leader does not step down for an object with a
	// higher epoch, and the policy rejects rollbacks.
	Annotation string

	// Resources are the resources for which the policy compares epochs, such as {Group: "apps", Resource: "deployments"}. Default: all.
	// Evaluating the policy adds a few microseconds to each write. A Client fences all resources regardless.
	Resources []schema.GroupResource

	// HideStamps omits the stamp annotations from every object that the client returns. Code that copies or compares annotations then works
	// as with the plain client. Write these objects only with a fenced client: an Update by another client would remove their stamps.
	// Default: false, for programs that read their stamps with EpochOf.
	HideStamps bool
}

func (f Fence) annotation() string {
	if f.Annotation == "" {
		return DefaultAnnotation
	}
	return f.Annotation
}

func (f Fence) check() error {
	if faults := validation.IsQualifiedName(f.annotation()); len(faults) > 0 {
		return fmt.Errorf("fenced: Annotation is %q: %s", f.Annotation, strings.Join(faults, "; "))
	}
	for _, r := range f.Resources {
		faults := validation.IsDNS1123Label(r.Resource)
		if r.Group != "" {
			faults = append(faults, validation.IsDNS1123Subdomain(r.Group)...)
		}
		if len(faults) > 0 {
			return fmt.Errorf("fenced: Resources has group %q, resource %q: %s", r.Group, r.Resource, strings.Join(faults, "; "))
		}
	}
	return nil
}

// EpochOf returns the highest epoch that has written obj, or 0 if it has none. It returns an error if the annotation is not an epoch.
// An object from a client that hides stamps has none.
func (f Fence) EpochOf(obj client.Object) (uint64, error) {
	s := obj.GetAnnotations()[f.annotation()]
	if s == "" {
		return 0, nil
	}
	epoch, err := strconv.ParseUint(s, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("annotation %s of %s is %q: not an epoch", f.annotation(), client.ObjectKeyFromObject(obj), s)
	}
	return epoch, nil
}

// Floor returns a function for an election's FenceFloor. The function lists objects of the given type, and returns their highest epoch, or
// 0. It ignores annotations that are not an epoch, or that are above 2^62. It is safe for concurrent use.
//
// The function is called before the candidate leads. Pass a reader without a cache, such as a manager's GetAPIReader: a cache may be
// outdated or not started. For many objects a metav1.PartialObjectMetadataList is the cheapest list.
func (f Fence) Floor(api client.Reader, list client.ObjectList, opts ...client.ListOption) func(context.Context) (uint64, error) {
	opts = append(slices.Clip(opts), showStamps{})
	return func(ctx context.Context) (highest uint64, err error) {
		all := list.DeepCopyObject().(client.ObjectList)
		if err := api.List(ctx, all, opts...); err != nil {
			return 0, fmt.Errorf("reading the epochs of objects: %w", err)
		}
		err = meta.EachListItem(all, func(item runtime.Object) error {
			if epoch, err := f.EpochOf(item.(client.Object)); err == nil && epoch <= maxFloor {
				highest = max(highest, epoch)
			}
			return nil
		})
		return highest, err
	}
}
