package sidecar

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/go-logr/logr"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
)

// PodLabel is a label for the Pod that leads, so that a Service can select it. It is removed before the lease is released. If a
// leader could not remove it, for example because it was killed, the next leader removes it before it labels itself.
type PodLabel struct {
	Pods typedcorev1.PodInterface // of the Pod's namespace: list and patch
	Pod  string                   // the name of this Pod

	// Key and Value are the label. Only candidates of the election may have it.
	Key, Value string
}

func (l PodLabel) validate() error {
	if l.Pods == nil || l.Pod == "" {
		return fmt.Errorf("sidecar: the Pod to label is %q: its name and an API server are needed", l.Pod)
	}
	if errs := validation.IsQualifiedName(l.Key); len(errs) > 0 {
		return fmt.Errorf("sidecar: %q cannot be the key of a label: %s", l.Key, strings.Join(errs, "; "))
	}
	if errs := validation.IsValidLabelValue(l.Value); len(errs) > 0 {
		return fmt.Errorf("sidecar: %q cannot be the value of a label: %s", l.Value, strings.Join(errs, "; "))
	}
	return nil
}

const (
	requestTimeout = 5 * time.Second  // of one call to the API server
	checkInterval  = 10 * time.Second // of a leader, whose label somebody may remove
	firstRetry     = 100 * time.Millisecond
	longestRetry   = 5 * time.Second
)

// labeler updates the label of the Pod when leadership changes. A nil *labeler does nothing.
type labeler struct {
	PodLabel
	leads  func() bool // by the clock
	logger logr.Logger

	mu      sync.Mutex
	wanted  bool
	changed chan struct{} // closed when wanted changes
	settled chan struct{} // closed when the API server has confirmed what is wanted
}

// newLabeler returns a labeler. It first removes the label, which an earlier process in this Pod may have left.
func newLabeler(l PodLabel, leads func() bool, logger logr.Logger) (*labeler, error) {
	if err := l.validate(); err != nil {
		return nil, err
	}
	return &labeler{PodLabel: l, leads: leads, logger: logger.WithValues("pod", l.Pod, "label", l.Key+"="+l.Value),
		changed: make(chan struct{}), settled: make(chan struct{})}, nil
}

// set sets whether the Pod should have the label. It returns a channel that is closed when the API server has confirmed that.
func (l *labeler) set(wanted bool) (settled <-chan struct{}) {
	if l == nil {
		nothing := make(chan struct{})
		close(nothing)
		return nothing
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if wanted != l.wanted {
		l.wanted = wanted
		close(l.changed)
		l.changed, l.settled = make(chan struct{}), make(chan struct{})
	}
	return l.settled
}

// run applies what set wants until ctx ends.
func (l *labeler) run(ctx context.Context) {
	retry := firstRetry
	var confirmed chan struct{}
	for ctx.Err() == nil {
		l.mu.Lock()
		wanted, changed, settled := l.wanted, l.changed, l.settled
		l.mu.Unlock()

		err := l.apply(ctx, wanted)
		if err == nil {
			l.logger.V(1).Info("Label is up to date", "leader", wanted)
			if settled != confirmed {
				close(settled)
			}
			retry, confirmed = firstRetry, settled
			var check <-chan time.Time
			if wanted {
				check = time.After(checkInterval)
			}
			select {
			case <-check:
			case <-changed:
			case <-ctx.Done():
			}
			continue
		}
		if ctx.Err() == nil && retry == firstRetry {
			l.logger.Error(err, "Label not changed; trying again", "leader", wanted)
		}
		select {
		case <-time.After(retry):
			retry = min(2*retry, longestRetry)
		case <-changed:
			retry = firstRetry
		case <-ctx.Done():
		}
	}
}

func (l *labeler) apply(ctx context.Context, wanted bool) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if !wanted {
		return ignoreNotFound(l.patch(ctx, l.Pod, "", nil))
	}
	marked, err := l.Pods.List(ctx, metav1.ListOptions{LabelSelector: labels.Set{l.Key: l.Value}.String()})
	if err != nil {
		return err
	}
	if !l.leads() { // while we lead, all labels in the list are those of earlier leaders; now one may be the next leader's
		return nil
	}
	if len(marked.Items) == 1 && marked.Items[0].Name == l.Pod {
		return nil
	}
	for _, pod := range marked.Items {
		if pod.Name != l.Pod {
			if err := ignoreNotFound(l.patch(ctx, pod.Name, pod.ResourceVersion, nil)); err != nil {
				return err
			}
		}
	}
	return l.patch(ctx, l.Pod, "", &l.Value)
}

// patch sets the label of a Pod, or removes it if value is nil. If version is set, it fails if the Pod has another one.
func (l *labeler) patch(ctx context.Context, pod, version string, value *string) error {
	metadata := map[string]any{"labels": map[string]*string{l.Key: value}}
	if version != "" {
		metadata["resourceVersion"] = version
	}
	body, err := json.Marshal(map[string]any{"metadata": metadata})
	if err != nil {
		return err
	}
	_, err = l.Pods.Patch(ctx, pod, types.MergePatchType, body, metav1.PatchOptions{})
	return err
}

// ignoreNotFound returns nil if the Pod no longer exists.
func ignoreNotFound(err error) error {
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}
