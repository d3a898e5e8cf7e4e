package podlabel

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
)

const requestTimeout = 5 * time.Second // of one attempt

// errOtherValue means that the key belongs to somebody else, such as the Deployment's selector or another election.
var errOtherValue = errors.New("the Pod has this label with another value")

// apply makes one attempt. It reads again at once if a Pod has changed meanwhile, as the status of a Pod that stops does.
func (l *Labeler) apply(ctx context.Context, isLabelled bool) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	change := l.removeOwn
	if isLabelled {
		change = l.setOwn
	}
	for {
		if err := change(ctx); !apierrors.IsConflict(err) || ctx.Err() != nil {
			return err
		}
	}
}

func (l *Labeler) removeOwn(ctx context.Context) error {
	pod, err := l.label.readPod(ctx)
	if err != nil {
		return ignoreNotFound(err)
	}
	return l.label.removeFrom(ctx, pod)
}

// setOwn labels this Pod, after it has removed the label from the Pods of earlier leaders.
func (l *Labeler) setOwn(ctx context.Context) error {
	own := l.label
	pod, err := own.readPod(ctx)
	if err != nil {
		return err
	}
	if own.IsShared {
		return own.addTo(ctx, pod)
	}
	marked, err := own.Pods.List(ctx, metav1.ListOptions{LabelSelector: labels.Set{own.Key: own.Value}.String()})
	if err != nil {
		return err
	}
	if !l.leads() { // The term has ended, so a label in the list may be that of the next leader.
		return nil
	}
	for _, other := range marked.Items {
		if other.Name == own.Pod {
			continue
		}
		if err := own.removeFrom(ctx, &other); err != nil {
			return err
		}
	}
	return own.addTo(ctx, pod)
}

// readPod returns this Pod. It lists, because the documented rights do not include get.
func (l Label) readPod(ctx context.Context) (*corev1.Pod, error) {
	named, err := l.Pods.List(ctx, metav1.ListOptions{FieldSelector: fields.OneTermEqualSelector(metav1.ObjectNameField, l.Pod).String()})
	if err != nil {
		return nil, err
	}
	if len(named.Items) == 0 {
		return nil, apierrors.NewNotFound(corev1.Resource("pods"), l.Pod)
	}
	return &named.Items[0], nil
}

// addTo sets the label, but never overwrites another value.
func (l Label) addTo(ctx context.Context, pod *corev1.Pod) error {
	value, isSet := pod.Labels[l.Key]
	switch {
	case !isSet:
		return l.patch(ctx, pod, &l.Value)
	case value != l.Value:
		return fmt.Errorf("%w: %s is %q", errOtherValue, l.Key, value)
	}
	return nil
}

// removeFrom removes the label, but only if its value is that of this election.
func (l Label) removeFrom(ctx context.Context, pod *corev1.Pod) error {
	if value, isSet := pod.Labels[l.Key]; !isSet || value != l.Value {
		return nil
	}
	return ignoreNotFound(l.patch(ctx, pod, nil))
}

type podPatch struct {
	Metadata metadataPatch `json:"metadata"`
}

type metadataPatch struct {
	Labels          map[string]*string `json:"labels"`
	ResourceVersion string             `json:"resourceVersion"`
}

// patch sets the label of a Pod, or removes it if value is nil. It fails with a conflict if the Pod has changed since it was read.
func (l Label) patch(ctx context.Context, pod *corev1.Pod, value *string) error {
	body, err := json.Marshal(podPatch{metadataPatch{Labels: map[string]*string{l.Key: value}, ResourceVersion: pod.ResourceVersion}})
	if err != nil {
		return err
	}
	_, err = l.Pods.Patch(ctx, pod.Name, types.MergePatchType, body, metav1.PatchOptions{})
	return err
}

// ignoreNotFound returns nil if the Pod no longer exists.
func ignoreNotFound(err error) error {
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}
