package block

import (
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/leaderelection"
	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/resourcelock"
)

// Only for pages of the main module: other modules have nothing of Kubernetes.
var (
	lock      *resourcelock.Lock
	clientset kubernetes.Interface

	cluster       *rest.Config
	options       ctrl.Options
	electorConfig leaderelection.LeaderElectionConfig
)

// Snippets of a job or a lock continue a program that has already declared these names.
var (
	leases *connect.Connection
	err    error
)
