//go:build envtest

package baddays

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

// All cells of the stage large watch the same objects. These objects are up to date, so a controller only reads them.
const (
	largeNamespace = "large"
	manyObjects    = 20_000
	objectSize     = 1024
)

func createManyObjects(t *testing.T, cluster *rest.Config) {
	cluster = rest.CopyConfig(cluster)
	cluster.QPS, cluster.Timeout = -1, patience
	api, err := kubernetes.NewForConfig(cluster)
	must.Succeed(t, err)
	_, err = api.CoreV1().Namespaces().Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: largeNamespace}}, metav1.CreateOptions{})
	must.Succeed(t, err)
	data := map[string]string{"text": strings.Repeat("x", objectSize)}
	var writers sync.WaitGroup
	errs := make([]error, 32)
	for writer := range errs {
		writers.Go(func() {
			for i := writer; i < manyObjects && errs[writer] == nil; i += len(errs) {
				object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("object-", i)}, Data: data}
				_, errs[writer] = api.CoreV1().ConfigMaps(largeNamespace).Create(t.Context(), object, metav1.CreateOptions{})
			}
		})
	}
	writers.Wait()
	must.Succeed(t, errors.Join(errs...))
}

// recoveryFromSIGTERM measures from the signal, and gives the memory that the follower had before it.
func recoveryFromSIGTERM(c *cell) cost {
	leader := c.leader()
	memory, from := c.other(leader).residentMemory(), time.Now()
	leader.delete()
	took := c.awaitReconcile(c.createNew(), from, c.scale(longestRecovery))
	time.Sleep(time.Second) // The new leader empties its queue before the next cell is measured.
	total := c.costSince(from)
	total.noWork, total.newObject, total.remark = 0, took, "the follower's RSS: "+memory
	return total
}

// residentMemory returns the RSS of the current process, on Linux.
func (r *replica) residentMemory() string {
	var size, resident int
	pages, _ := os.ReadFile(fmt.Sprintf("/proc/%d/statm", r.pid.Load()))
	if _, err := fmt.Sscan(string(pages), &size, &resident); err != nil {
		return "unknown"
	}
	return fmt.Sprint(resident*os.Getpagesize()>>20, " MiB")
}
