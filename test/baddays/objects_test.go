//go:build envtest

package baddays

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// promptly is how long an object may wait before its wait counts as time without work.
const promptly = time.Second

// create creates a ConfigMap. It retries, because the API server needs a moment to forget a webhook.
func (c *cell) create(name string) {
	wait.ForSuccess(c.t, "the object "+name+" is created", func() error {
		object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: name}}
		_, err := c.api.CoreV1().ConfigMaps(c.namespace).Create(c.t.Context(), object, metav1.CreateOptions{})
		return client.IgnoreAlreadyExists(err)
	})
}

// createNew creates an object that a controller can only learn of from its informer.
func (c *cell) createNew() (name string) {
	c.newObjects++
	name = fmt.Sprint("new-", c.newObjects)
	c.create(name)
	return name
}

// awaitReconcile returns the time from since until the object is next reconciled. It returns never when limit has passed.
func (c *cell) awaitReconcile(object string, since time.Time, limit time.Duration) time.Duration {
	took := never
	wait.Until(time.Until(since.Add(limit)), func() bool {
		at, found := c.history.first(since, func(c change) bool { return c.kind == reconciled && c.object == object })
		if found {
			took = at.Sub(since)
		}
		return found
	})
	return took
}

// demandWork creates an object, and waits until it is reconciled or limit has passed. A long wait enters the history.
func (c *cell) demandWork(limit time.Duration) (isDone bool) {
	from := time.Now()
	object := c.createNew()
	took := c.awaitReconcile(object, from, limit)
	if took > promptly {
		c.history.add(change{at: from, kind: waits, object: object})
	}
	return took != never
}
