// Package kind tests the example controller end to end with three replicas. Their leader is deleted, killed, disconnected from
// Redis, replaced by a rolling update, and drained with its node. The replicas are Pods in a kind cluster, or, without a
// container runtime, processes with a real API server. See README.md.
//
// The tests have the build tag kind: make test-kind, and make test-kind-processes. Those that need Pods also have the tag kubelet.
package kind
