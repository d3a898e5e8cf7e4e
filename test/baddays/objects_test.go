//go:build envtest

package baddays

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// promptly is how long an object may wait before its wait counts as time without work.
const promptly = time.Second

func (c *cell) createNamespace(name string) {
	_, err := c.api.CoreV1().Namespaces().Create(c.t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}}, metav1.CreateOptions{})
	must.Succeed(c.t, err)
}

func (c *cell) create(name string) { c.createIn(c.namespace, name) }

// createIn creates a ConfigMap. It retries, because the API server needs a moment to forget a webhook.
func (c *cell) createIn(namespace, name string) {
	wait.ForSuccess(c.t, "the object "+name+" is created", func() error {
		object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: name}}
		_, err := c.api.CoreV1().ConfigMaps(namespace).Create(c.t.Context(), object, metav1.CreateOptions{})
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
	return c.awaitChange(since, limit, func(c change) bool { return c.kind == reconciled && c.object == object })
}

func (c *cell) awaitChange(since time.Time, limit time.Duration, matches func(change) bool) time.Duration {
	took := never
	wait.Until(time.Until(since.Add(limit)), func() bool {
		at, found := c.history.first(since, matches)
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

// awaitAll returns the time from since until the last of the objects is reconciled. The remark says how many never are.
func (c *cell) awaitAll(objects []string, since time.Time) (longest time.Duration, remark string) {
	var missing int
	for _, object := range objects {
		took := c.awaitReconcile(object, since, c.scale(longestRecovery))
		longest = max(longest, took)
		if took == never {
			missing++
			remark = fmt.Sprintf("%d of %d wait", missing, len(objects))
		}
	}
	return longest, remark
}

// createUntil creates two objects a second, and returns the time of each.
func (c *cell) createUntil(isOver func() bool) (created map[string]time.Time) {
	created = make(map[string]time.Time)
	for from := time.Now(); !isOver() && time.Since(from) < 2*patience; time.Sleep(500 * time.Millisecond) {
		at := time.Now()
		created[c.createNew()] = at
	}
	return created
}

// longestWait returns the longest time from the creation of an object until a change of it that matches.
func (c *cell) longestWait(created map[string]time.Time, matches func(change) bool) (longest time.Duration) {
	for object, at := range created {
		longest = max(longest, c.awaitChange(at, c.scale(longestRecovery), func(c change) bool { return c.object == object && matches(c) }))
	}
	return longest
}
