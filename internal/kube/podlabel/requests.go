package podlabel

import (
	"context"
	"encoding/json"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
)

const requestTimeout = 5 * time.Second // of one attempt

func (l *Labeler) apply(ctx context.Context, isLabelled bool) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	own := l.label
	switch {
	case !isLabelled:
		return ignoreNotFound(own.patch(ctx, own.Pod, "", nil))
	case own.IsShared:
		return own.patch(ctx, own.Pod, "", &own.Value)
	}
	marked, err := own.Pods.List(ctx, metav1.ListOptions{LabelSelector: labels.Set{own.Key: own.Value}.String()})
	if err != nil {
		return err
	}
	if !l.leads() { // while we lead, all labels in the list are those of earlier leaders; now one may be the next leader's
		return nil
	}
	if len(marked.Items) == 1 && marked.Items[0].Name == own.Pod {
		return nil
	}
	for _, pod := range marked.Items {
		if pod.Name != own.Pod {
			if err := ignoreNotFound(own.patch(ctx, pod.Name, pod.ResourceVersion, nil)); err != nil {
				return err
			}
		}
	}
	return own.patch(ctx, own.Pod, "", &own.Value)
}

type podPatch struct {
	Metadata metadataPatch `json:"metadata"`
}

type metadataPatch struct {
	Labels          map[string]*string `json:"labels"`
	ResourceVersion string             `json:"resourceVersion,omitempty"`
}

// patch sets the label of a Pod, or removes it if value is nil. If version is set, it fails if the Pod has another one.
func (l Label) patch(ctx context.Context, pod, version string, value *string) error {
	body, err := json.Marshal(podPatch{metadataPatch{Labels: map[string]*string{l.Key: value}, ResourceVersion: version}})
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
