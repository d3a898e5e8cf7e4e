// Package kubelet gives the processes of a test the mounts that a kubelet gives to containers. A Manager stands for a process.
package kubelet

import (
	"fmt"
	"sync"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

var mounts sync.Map // *redlock.Manager to string

func init() {
	candidate.MountInfo = func(m *redlock.Manager) string {
		value, _ := mounts.Load(m)
		text, _ := value.(string)
		return text
	}
}

// Start puts the process with this Manager into an instance of the container of a Pod, until stop is called.
func Start(m *redlock.Manager, pod, instance int) (stop func()) {
	mounts.Store(m, MountInfo(pod, instance))
	return func() { mounts.Delete(m) }
}

// MountInfo returns the /proc/self/mountinfo of such an instance, without the lines that are the same for all.
func MountInfo(pod, instance int) string {
	return fmt.Sprintf("1523 1510 254:1 /var/lib/kubelet/pods/%08x-0000-4000-8000-000000000000/containers/manager/%08x "+
		"/dev/termination-log rw,relatime - ext4 /dev/vda1 rw\n", pod, instance)
}
