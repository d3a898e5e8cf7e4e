// Package demokit has what the demos share: processes that end with the demo, and a manager without an API server.
package demokit

import (
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
)

// NoCluster is for a manager that only runs Runnables, and so asks no API server for anything.
var NoCluster = &rest.Config{Host: "http://nowhere.invalid"}

// NewManager returns such a manager.
func NewManager(options ctrl.Options) (ctrl.Manager, error) {
	return ctrl.NewManager(NoCluster, options)
}
