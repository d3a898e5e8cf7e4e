package orlease

import (
	"testing"

	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/internal/electorhook"
)

// Only this file and crash*_test.go use more than the released API. Without them, the package also runs against earlier releases.

func init() {
	asManagerLock = func(lock rl.Interface) rl.Interface { return electorhook.ForManager(lock) }
}

func TestNewFollowerOfAManagerTakesOverWithinATenthOfASecond(t *testing.T) {
	checkHandover(t, day(endLeader(sigterm, 0)).with(hasNewFollower), second/10)
}
