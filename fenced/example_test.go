package fenced_test

import (
	"context"
	"fmt"
	"log"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/tools/leaderelection"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/fenced"
	"github.com/ndyakov/go-redlock/redlock"
)

// A manager whose leader writes under its epoch. Should Redis lose its data, the epochs of ConfigMaps are the floor
// for the next ones.
func Example() {
	var (
		mgr    ctrl.Manager
		leases *redlock.Manager
	)
	fence := fenced.Fence{HideStamps: true}
	api, err := fence.Client(mgr.GetClient(), election.EpochFrom)
	if err != nil {
		log.Fatal(err)
	}
	elector, err := election.New(election.Config{
		Manager: leases,
		Name:    "billing",
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(ctx context.Context) {
				cm := &corev1.ConfigMap{}
				if err := api.Get(ctx, client.ObjectKey{Namespace: "default", Name: "billing"}, cm); err != nil {
					log.Print(err)
					return
				}
				cm.Data = map[string]string{"state": "closed"}
				if err := api.Update(ctx, cm); err != nil { // ErrStale if a later leader has written it
					log.Print(err)
				}
			},
			OnStoppedLeading: func() {},
		},
		ReleaseOnCancel: true,
		FenceFloor:      fence.Floor(mgr.GetAPIReader(), &corev1.ConfigMapList{}),
	})
	if err != nil {
		log.Fatal(err)
	}
	if err := mgr.Add(elector); err != nil {
		log.Fatal(err)
	}
}

// While Pods with an earlier version of this package run, a program installs the policy. It can do so at each start.
func ExampleFence_Install() {
	var api client.Client
	if err := (fenced.Fence{HideStamps: true}).Install(context.Background(), api); err != nil {
		log.Fatal(err)
	}
}

// The policy of one controller, for its manifests.
func ExampleFence_YAML() {
	fence := fenced.Fence{
		Annotation: "billing.example.com/epoch",
		Resources:  []schema.GroupResource{{Group: "apps", Resource: "deployments"}},
		HideStamps: true,
	}
	text, err := fence.YAML()
	if err != nil {
		log.Fatal(err)
	}
	_, manifest, _ := strings.Cut(string(text), "apiVersion: ")
	manifest, _, _ = strings.Cut(manifest, "  variables:")
	fmt.Print(manifest)
	// Output:
	// admissionregistration.k8s.io/v1
	// kind: ValidatingAdmissionPolicy
	// metadata:
	//   name: epoch.billing.example.com-548a4c67
	// spec:
	//   failurePolicy: Fail
	//   matchConstraints:
	//     resourceRules:
	//       - apiGroups: ["apps"]
	//         apiVersions: ["*"]
	//         resources: ["deployments", "deployments/status"]
	//         operations: ["CREATE", "UPDATE"]
}
