package sidecar

import (
	"fmt"
	"os"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/ndyakov/go-redlock/internal/kube/podlabel"
)

// NewPodLabel returns a label for the Pod that this process runs in. It finds the API server as kubectl does: by KUBECONFIG,
// or in the cluster.
func NewPodLabel(key, value string) (*podlabel.Label, error) {
	pod, err := podlabel.ThisPod()
	if err != nil {
		return nil, err
	}
	cluster, err := restConfig()
	if err != nil {
		return nil, fmt.Errorf("finding the API server: %w", err)
	}
	return podlabel.New(cluster, pod, key, value)
}

func restConfig() (*rest.Config, error) {
	if file := os.Getenv(clientcmd.RecommendedConfigPathEnvVar); file != "" {
		return clientcmd.BuildConfigFromFlags("", file)
	}
	return rest.InClusterConfig()
}
