// Package podlabel keeps a label on the Pod that leads, so that a Service can select it. If a leader could not remove the label, for
// example because it was killed, the next leader removes it before it labels itself.
package podlabel

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
)

// A manifest sets these variables from metadata.name and metadata.namespace. The defaults are the host name, and the namespace of
// the ServiceAccount.
const (
	podNameVariable      = "POD_NAME"
	podNamespaceVariable = "POD_NAMESPACE"

	serviceAccountNamespace = "/var/run/secrets/kubernetes.io/serviceaccount/namespace"
)

// Pod names a Pod.
type Pod struct {
	Namespace, Name string
}

// ThisPod returns the Pod that this process runs in. It fails outside of a Pod.
func ThisPod() (Pod, error) {
	name, err := podName()
	if err != nil {
		return Pod{}, err
	}
	namespace, err := podNamespace()
	return Pod{Namespace: namespace, Name: name}, err
}

func podName() (string, error) {
	if name := os.Getenv(podNameVariable); name != "" {
		return name, nil
	}
	return os.Hostname()
}

func podNamespace() (string, error) {
	if namespace := os.Getenv(podNamespaceVariable); namespace != "" {
		return namespace, nil
	}
	b, err := os.ReadFile(serviceAccountNamespace)
	if errors.Is(err, os.ErrNotExist) {
		return "", fmt.Errorf("the Pod's namespace is unknown: set %s", podNamespaceVariable)
	}
	return strings.TrimSpace(string(b)), err
}

// Label is a label for one Pod.
type Label struct {
	Pods typedcorev1.PodInterface // of the Pod's namespace: list and patch
	Pod  string                   // the name of this Pod

	// Key and Value are the label. Only candidates of the election may have it. Another value of Key is left alone.
	Key, Value string

	// IsShared leaves the label on other Pods, for replicas that all work because nothing elects.
	IsShared bool
}

// New returns a label for pod. Its client has a rate limit of its own, so that it never makes the election wait.
func New(cluster *rest.Config, pod Pod, key, value string) (*Label, error) {
	cluster = rest.CopyConfig(cluster)
	cluster.RateLimiter = nil
	cluster.Timeout = requestTimeout // client-go also sends it to the server
	core, err := typedcorev1.NewForConfig(cluster)
	if err != nil {
		return nil, fmt.Errorf("connecting to the API server: %w", err)
	}
	l := &Label{Pods: core.Pods(pod.Namespace), Pod: pod.Name, Key: key, Value: value}
	return l, l.validate()
}

func (l Label) validate() error {
	if l.Pods == nil || l.Pod == "" {
		return fmt.Errorf("the Pod to label is %q: its name and an API server are needed", l.Pod)
	}
	if errs := validation.IsQualifiedName(l.Key); len(errs) > 0 {
		return fmt.Errorf("%q cannot be the key of a label: %s", l.Key, strings.Join(errs, "; "))
	}
	if errs := validation.IsValidLabelValue(l.Value); len(errs) > 0 {
		return fmt.Errorf("%q cannot be the value of a label: %s", l.Value, strings.Join(errs, "; "))
	}
	return nil
}
