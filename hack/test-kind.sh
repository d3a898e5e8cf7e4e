#!/usr/bin/env bash
# Tests the example controller end to end in a new kind cluster, or in the existing one that KIND_CLUSTER names. KUBECONFIG
# must then select it. Arguments go to `go test`.
set -euo pipefail
cd "$(dirname "$0")/.."
GO=${GO:-go}

missing() { echo "make test-kind needs $1" >&2; exit 1; }
command -v docker >/dev/null && docker info >/dev/null 2>&1 || missing "Docker, and leave to use it: 'docker info' fails"
command -v kind >/dev/null || missing "kind: go install sigs.k8s.io/kind@v0.33.0"

dir=$(mktemp -d)
cluster=${KIND_CLUSTER:-}
cleanup() {
	[ -n "${KIND_CLUSTER:-}" ] || [ -z "$cluster" ] || kind delete cluster --name "$cluster"
	rm -rf "$dir"
}
trap cleanup EXIT

# Our own images contain only a binary, named like the folder of the Dockerfile.
binary() { # image, package, Dockerfile
	mkdir "$dir/$1"
	CGO_ENABLED=0 "$GO" build -o "$dir/$1/$(basename "$(dirname "$3")")" "$2"
	DOCKER_BUILDKIT=0 docker build -q --target prebuilt -t "$1:e2e" -f "$3" "$dir/$1"
}
mkdir "$dir/manifests"
binary example-controller ./examples/controller examples/controller/Dockerfile
binary example-stock ./hack/kind/stock examples/controller/Dockerfile
binary redlock ./cmd/redlock cmd/redlock/Dockerfile

# Other images are pulled. If no registry can be reached, they are built from this machine's commands and their libraries.
published() { # image, published as, commands
	if docker pull -q "$2" 2>/dev/null; then
		docker tag "$2" "$1:e2e"
	else
		hack/kind/image.sh "$1:e2e" "[\"$3\"]" "${@:3}"
	fi
}
hack/ensure-redis.sh
hack/ensure.sh curl curl
published example-redis redis:8 redis-server sh sha256sum
published example-shell curlimages/curl:8.16.0 sh curl sed setsid sleep

if [ -z "$cluster" ]; then
	cluster=go-redlock-e2e
	export KUBECONFIG=$dir/kubeconfig
	kind create cluster --name "$cluster" --config test/kind/cluster.yaml --wait 2m
fi
for image in example-controller:e2e example-stock:e2e redlock:e2e example-redis:e2e example-shell:e2e; do
	docker save "$image" -o "$dir/image.tar" # load docker-image would ask the nodes for other platforms as well
	kind load image-archive --name "$cluster" "$dir/image.tar"
done
for overlay in test/kind/overlays/*; do
	"$GO" tool -modfile=hack/tools/go.mod kustomize build "$overlay" >"$dir/manifests/${overlay##*/}.yaml"
done
"$GO" -C test/kind test -tags kind,kubelet -count=1 -timeout 30m -v . -manifests "$dir/manifests" -redlock "$dir/redlock/redlock" "$@"
