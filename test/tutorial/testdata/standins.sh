# To be sourced by the reader's shell. It stands in for the steps of the tutorial that need a published commit or a container
# registry. Every other command runs as it is written.
testdata=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
clone=$(cd "$testdata/../../.." && pwd)

# The library is this clone. The two tools are installed into the reader's folder.
export GOBIN=$PWD/bin PATH=$PWD/bin:$PATH
go() {
	if [ "$*" = "get github.com/ndyakov/go-redlock@main" ]; then
		command go mod edit -require github.com/ndyakov/go-redlock@v0.0.0 -replace "github.com/ndyakov/go-redlock=$clone"
	else
		command go "$@"
	fi
}

# The Dockerfile of kubebuilder can reach neither this clone nor, offline, its base images.
export CONTAINER_TOOL=$testdata/docker-build.sh

# Without a registry, hack/kind/offline.sh has created the cluster, and deletes it. Its node cannot pull Redis.
[ -n "${KIND_CLUSTER:-}" ] || return 0
kind() {
	case $* in
	"create cluster --name $KIND_CLUSTER")
		"$clone/hack/kind/image.sh" redis:8 '["redis-server", "--protected-mode", "no"]' redis-server
		command kind load docker-image redis:8 --name "$KIND_CLUSTER"
		;;
	"delete cluster --name $KIND_CLUSTER") ;;
	*) command kind "$@" ;;
	esac
}
