#!/usr/bin/env bash
# Follows docs/tutorial.md in a new kind cluster. If Docker cannot reach a registry, hack/kind/offline.sh builds the cluster.
# Arguments go to `go test`.
set -euo pipefail
cd "$(dirname "$0")/.."
follow=("${GO:-go}" test -tags tutorial -vet=off -count=1 -timeout 40m "$@" ./test/tutorial)

if ! docker pull -q redis:8 >/dev/null 2>&1; then
	exec hack/kind/offline.sh --tutorial "${follow[@]}" 2>&1 # kind reports its progress as errors
fi
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
# The tutorial changes the current context. If it fails, its cluster stays: kind delete cluster --name go-redlock
KIND_CLUSTER='' KUBECONFIG=$dir/kubeconfig "${follow[@]}"
