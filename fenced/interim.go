package fenced

import (
	"context"
	"reflect"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ndyakov/go-redlock/internal/backoff"
)

// An interim revision has our stamp, but not the write that followed it. The stamp's patch starts
// a Reconcile, which would repeat its work if it read that revision. So reads wait for the cache.
// They do not ask the server, whose object may no longer match the caller's selector.

const (
	// maxCacheWait is short, because the caller expects an answer from memory.
	maxCacheWait = 2 * time.Second

	// The pause between two reads doubles, because each read may copy a long list.
	firstCachePause = time.Millisecond
	maxCachePause   = 100 * time.Millisecond
)

// recordInterim follows a successful write. It records a revision only if the write has replaced
// it, because a read would otherwise wait for a change that never comes.
func (c *Client) recordInterim(ctx context.Context, target *unstructured.Unstructured, w write, at condition) {
	wasPatched := at.version != at.judged && at.uid != ""
	if wasPatched && c.hasReplaced(ctx, target, w, at.revision) {
		c.interim.Add(revisionID{at.uid, at.version}, nil)
	}
}

// hasReplaced reports whether the successful request of w has changed the stamped revision.
func (c *Client) hasReplaced(ctx context.Context, target *unstructured.Unstructured, w write, stamped revision) bool {
	if w.deletes && !stamped.isTerminating {
		return true
	}
	if w.reply != nil && w.reply.GetResourceVersion() != "" {
		return w.reply.GetResourceVersion() != stamped.version
	}
	stored, err := c.read(ctx, target)
	return err == nil && stored.version != stamped.version
}

// readPastInterim calls read, which fills result, until the interim revisions of its first result
// are gone. It ignores later ones, so that concurrent writes cannot prolong the wait.
func (c *Client) readPastInterim(ctx context.Context, result runtime.Object, read func() error) error {
	restore := saveFields(result)
	if err := read(); err != nil {
		return err
	}
	awaited := c.interimIn(result)
	deadline := time.Now().Add(maxCacheWait)
	for pause := firstCachePause; len(awaited) > 0; pause = min(2*pause, maxCachePause) {
		left := time.Until(deadline)
		if left <= 0 {
			break
		}
		if !backoff.Sleep(ctx, min(pause, left)) {
			return nil // A cache also answers a caller whose context has ended.
		}
		restore()
		if err := read(); err != nil {
			return err
		}
		awaited = awaited.Intersection(c.interimIn(result))
	}
	for id := range awaited { // A stalled cache must not delay every read.
		c.interim.Remove(id)
	}
	return nil
}

// interimIn returns the interim revisions in an object or a list.
func (c *Client) interimIn(result runtime.Object) sets.Set[revisionID] {
	found := sets.New[revisionID]()
	collect := func(obj metav1.Object) {
		id := revisionID{obj.GetUID(), obj.GetResourceVersion()}
		if _, isInterim := c.interim.Get(id); isInterim {
			found.Insert(id)
		}
	}
	switch result := result.(type) {
	case client.Object:
		collect(result)
	case client.ObjectList:
		// Only the server gives a list a version, and it would return the same page again.
		if result.GetResourceVersion() == "" {
			eachObject(result, collect)
		}
	}
	return found
}

// saveFields returns a function that undoes a read into obj. A Get that finds nothing would leave
// the former result there. A shallow copy is enough, because readers replace whole fields.
func saveFields(obj runtime.Object) (restore func()) {
	fields := reflect.Indirect(reflect.ValueOf(obj))
	if !fields.CanSet() {
		return func() {}
	}
	saved := reflect.New(fields.Type()).Elem()
	saved.Set(fields)
	return func() { fields.Set(saved) }
}
