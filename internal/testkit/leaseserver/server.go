// Package leaseserver is an API server for Kubernetes Leases in memory. It has no sockets, so it works in a testing/synctest bubble.
// Each client has its own link, which can fail, delay and lose requests and answers.
//
// It serves Get, Create, Update and Delete. A test in test/envtest compares it with a real API server.
package leaseserver

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

var (
	resource = coordinationv1.Resource("leases")
	kind     = coordinationv1.SchemeGroupVersion.WithKind("Lease").GroupKind()
)

// Server stores Leases. The zero value is an empty server. It is safe for concurrent use.
type Server struct {
	mu     sync.Mutex
	leases map[types.NamespacedName]*coordinationv1.Lease
	writes []Write
}

// Write is one change of a Lease.
type Write struct {
	At    time.Time
	By    string                // the name of the client
	Lease *coordinationv1.Lease // nil if it was deleted; do not change it
}

// Writes returns all changes so far, the oldest first.
func (s *Server) Writes() []Write {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.writes)
}

// Snapshot returns a function that brings back the Leases as they are now, as a restore of etcd with --bump-revision does.
func (s *Server) Snapshot() (restore func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	saved := maps.Clone(s.leases)
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.leases = maps.Clone(saved)
	}
}

// request is a Request with all that the server needs to serve it.
type request struct {
	Request
	by            string
	key           types.NamespacedName
	lease         *coordinationv1.Lease // of Create and Update; the server may keep it
	preconditions *metav1.Preconditions // of Delete
}

// serve returns a Lease that belongs to the caller.
func (s *Server) serve(r request) (lease *coordinationv1.Lease, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	stored := s.leases[r.key]
	switch {
	case r.Verb == Create:
		lease, err = s.create(r, stored)
	case r.Verb == Update:
		lease, err = s.update(r, stored)
	case stored == nil:
		err = apierrors.NewNotFound(resource, r.key.Name)
	case r.Verb == Delete:
		err = s.delete(r, stored)
	default:
		lease = stored
	}
	return lease.DeepCopy(), err
}

func (s *Server) create(r request, stored *coordinationv1.Lease) (*coordinationv1.Lease, error) {
	if err := validate(r.lease); err != nil {
		return nil, err
	}
	if r.lease.ResourceVersion != "" {
		return nil, apierrors.NewInternalError(errors.New("resourceVersion should not be set on objects to be created"))
	}
	if stored != nil {
		return nil, apierrors.NewAlreadyExists(resource, r.key.Name)
	}
	r.lease.UID = types.UID(fmt.Sprint("uid-", len(s.writes)))
	r.lease.CreationTimestamp = metav1.Now().Rfc3339Copy()
	s.store(r, r.lease)
	return r.lease, nil
}

func (s *Server) update(r request, stored *coordinationv1.Lease) (*coordinationv1.Lease, error) {
	next := r.lease
	switch {
	case next.UID != "" && (stored == nil || stored.UID != next.UID):
		return nil, conflict(r, "the UID differs")
	case stored == nil: // Leases allow create on update
		next.ResourceVersion = ""
		return s.create(r, nil)
	case next.ResourceVersion == "":
		return nil, invalid(next, field.NewPath("metadata", "resourceVersion"), "must be specified for an update")
	case next.ResourceVersion != stored.ResourceVersion:
		return nil, conflict(r, "the object has been modified")
	}
	if err := validate(next); err != nil {
		return nil, err
	}
	next.UID, next.CreationTimestamp = stored.UID, stored.CreationTimestamp
	if !equality.Semantic.DeepEqual(next, stored) {
		s.store(r, next)
	}
	return next, nil
}

func (s *Server) delete(r request, stored *coordinationv1.Lease) error {
	switch p := r.preconditions; {
	case p != nil && p.UID != nil && *p.UID != stored.UID:
		return conflict(r, "the UID differs")
	case p != nil && p.ResourceVersion != nil && *p.ResourceVersion != stored.ResourceVersion:
		return conflict(r, "the object has been modified")
	}
	s.store(r, nil)
	return nil
}

// store gives the Lease a new version and stores it, unless the request is a dry run. A nil Lease deletes.
func (s *Server) store(r request, lease *coordinationv1.Lease) {
	if r.DryRun {
		return
	}
	if s.leases == nil {
		s.leases = make(map[types.NamespacedName]*coordinationv1.Lease)
	}
	s.leases[r.key] = lease
	s.writes = append(s.writes, Write{At: time.Now(), By: r.by, Lease: lease})
	if lease != nil {
		lease.ResourceVersion = strconv.Itoa(len(s.writes))
	}
}

func validate(lease *coordinationv1.Lease) error {
	switch spec := lease.Spec; {
	case lease.Name == "":
		return invalid(lease, field.NewPath("metadata", "name"), "is required")
	case spec.LeaseDurationSeconds != nil && *spec.LeaseDurationSeconds <= 0:
		return invalid(lease, field.NewPath("spec", "leaseDurationSeconds"), "must be greater than 0")
	case spec.LeaseTransitions != nil && *spec.LeaseTransitions < 0:
		return invalid(lease, field.NewPath("spec", "leaseTransitions"), "must be greater than or equal to 0")
	}
	return nil
}

func invalid(lease *coordinationv1.Lease, path *field.Path, why string) error {
	return apierrors.NewInvalid(kind, lease.Name, field.ErrorList{field.Invalid(path, field.OmitValueType{}, why)})
}

func conflict(r request, why string) error {
	return apierrors.NewConflict(resource, r.key.Name, errors.New(why))
}
