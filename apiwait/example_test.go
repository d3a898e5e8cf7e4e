package apiwait_test

import (
	"log"

	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/ndyakov/go-redlock/apiwait"
	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/cronjob"
)

// The informers of this manager work again right after an outage. A replica that has lost the API server leaves jobs to the others.
func Example() {
	cluster := ctrl.GetConfigOrDie()
	api := apiwait.Enable(cluster)
	mgr, err := ctrl.NewManager(cluster, ctrl.Options{})
	if err != nil {
		log.Fatal(err)
	}

	leases, err := connect.To("localhost:6379")
	if err != nil {
		log.Fatal(err)
	}
	defer leases.Close()
	jobs, err := cronjob.New(cronjob.Config{Manager: leases.Manager, CanWork: api.Check})
	if err != nil {
		log.Fatal(err)
	}
	if err := mgr.Add(jobs); err != nil {
		log.Fatal(err)
	}
	if err := mgr.Start(ctrl.SetupSignalHandler()); err != nil {
		log.Fatal(err)
	}
}
