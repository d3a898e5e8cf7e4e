package candidate

import (
	"os"
	"regexp"
	"strings"

	"github.com/ndyakov/go-redlock/redlock"
)

// Instance is one start of a container by the kubelet. The zero Instance is unknown.
type Instance struct {
	// Pod is the UID. The name would not do, because a Pod that was deleted by force may still run when a new Pod has its name.
	Pod string `json:"pod"`

	Container string `json:"container"`
	ID        string `json:"id"`

	// Crashes counts the earlier instances in a row that have crashed while they led.
	Crashes int `json:"crashes,omitempty"`
}

// follows reports whether i is another instance of the same container. The kubelet starts one only after the last has ended, so a
// process that runs in i knows that all processes of former are dead.
func (i Instance) follows(former Instance) bool {
	return i.ID != "" && former.ID != "" && former.ID != i.ID && former.Container == i.Container && former.Pod == i.Pod
}

// terminationLog matches the file that the kubelet makes for each instance, and mounts into it. The UID must be one of an API server.
// That of a static Pod has no dashes, and is a hash that two clusters can share.
var terminationLog = regexp.MustCompile(`/pods/([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})/containers/([a-z0-9-]{1,63})/([0-9a-f]{8})$`)

// ParseInstance returns the Instance that the text of /proc/self/mountinfo shows. It is unknown unless there is exactly one.
func ParseInstance(mountInfo string) (found Instance) {
	for line := range strings.Lines(mountInfo) {
		fields := strings.Fields(line)
		if len(fields) < 5 {
			continue
		}
		match := terminationLog.FindStringSubmatch(fields[3]) // This field is the source path of the mount.
		if match == nil {
			continue
		}
		i := Instance{Pod: match[1], Container: match[2], ID: match[3]}
		if found.ID != "" && found != i {
			return Instance{}
		}
		found = i
	}
	return found
}

// MountInfo returns the mounts of the process that has this Manager. Tests replace it, because they run many processes in one.
var MountInfo = func(*redlock.Manager) string {
	text, _ := os.ReadFile("/proc/self/mountinfo") // A process that cannot read the file has no proof of death.
	return string(text)
}
