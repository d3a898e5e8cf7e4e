// Package leftover finds what a fault leaves behind, and names the goroutines that libraries leave behind, for goleak.
package leftover

import "go.uber.org/goleak"

// OfControllers ignores the queue of controller-runtime v0.23.0 when it is shut down just as it hands out an item: it then waits
// for ever, with its mutex. A queue that was not shut down is still reported, by its other goroutines.
func OfControllers() []goleak.Option {
	const queue = "sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue.(*priorityqueue[...])."
	return []goleak.Option{
		goleak.IgnoreAnyFunction(queue + "handleReadyItems"),
		goleak.IgnoreAnyFunction(queue + "handleAddBuffer"),
		goleak.IgnoreAnyFunction(queue + "handleWaitingItems"),
	}
}
