//go:build kind

package kind

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
)

// endpoints are the Pods that the Service "leader" selects.
type endpoints struct {
	stopWatch func()

	mu      sync.Mutex
	bySlice map[string][]string // the Pods that are ready, by EndpointSlice
	most    []string            // that were ready at the same time
}

// follow records which Pods the Service selects, until unfollow.
func (e *endpoints) follow(kube kubernetes.Interface, namespace string) error {
	// From the API server's cache: with an old etcd, a watch of the latest state times out.
	options := metav1.ListOptions{LabelSelector: discoveryv1.LabelServiceName + "=leader", ResourceVersion: "0"}
	w, err := kube.DiscoveryV1().EndpointSlices(namespace).Watch(context.Background(), options)
	if err != nil {
		return err
	}
	e.bySlice = make(map[string][]string)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for change := range w.ResultChan() {
			if slice, ok := change.Object.(*discoveryv1.EndpointSlice); ok {
				e.note(slice, change.Type != "DELETED")
			}
		}
	}()
	e.stopWatch = func() {
		w.Stop()
		<-done
	}
	return nil
}

func (e *endpoints) unfollow() {
	if e.stopWatch != nil {
		e.stopWatch()
	}
}

func (e *endpoints) note(slice *discoveryv1.EndpointSlice, exists bool) {
	var ready []string
	for _, endpoint := range slice.Endpoints {
		if exists && endpoint.Conditions.Ready != nil && *endpoint.Conditions.Ready {
			ready = append(ready, endpoint.TargetRef.Name)
		}
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.bySlice[slice.Name] = ready
	if all := e.readyLocked(); len(all) > len(e.most) {
		e.most = all
	}
}

func (e *endpoints) ready() []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.readyLocked()
}

func (e *endpoints) readyLocked() []string {
	all := slices.Concat(slices.Collect(maps.Values(e.bySlice))...)
	slices.Sort(all)
	return slices.Compact(all)
}

// checkOnlyOne returns an error unless the Service has selected a Pod, and never two at a time.
func (e *endpoints) checkOnlyOne() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.most) != 1 {
		return fmt.Errorf("the Service led to %q at the same time", e.most)
	}
	return nil
}
