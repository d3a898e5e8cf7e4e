#!/usr/bin/env bash
# Runs a suite with a real kube-apiserver and etcd. Arguments go to `go test`, such as -run Migration.
#   SUITE   the folder in test/: envtest (the default), baddays or kind
#   PART    core for those tests of envtest that every change must pass, or rest for the others; without it all run
set -euo pipefail
cd "$(dirname "$0")/.."
export GO=${GO:-go}
suite=${SUITE:-envtest}

# core_tests: a pattern for the basic tests of fencing, the manifests, the API server in memory, and one outage of each store.
core_tests() {
	sed -nE 's/^func (Test[A-Za-z0-9_]*)\(.*/^\1$/p' test/envtest/{fence,fence_client,fence_former,elector,manifests*,leaseserver,outage}_test.go |
		paste -sd '|' -
}

# The tests mostly wait, so many can run at the same time.
flags=(-tags "$suite" -race -parallel 6)
# The controller manager runs Deployments for envtest, and makes the endpoints of Services for kind.
servers=(kube-controller-manager)
case $suite/${PART:-} in
envtest/) ;;
envtest/core) flags+=(-run "$(core_tests)") ;;
envtest/rest) flags+=(-skip "$(core_tests)") ;;
# The race detector would slow the 130 processes whose times are judged. TestBadDays is for `make bad-days`.
baddays/) flags=(-tags envtest -skip '^TestBadDays$') servers=() ;;
kind/) ;;
*) echo "SUITE is $suite, and PART is ${PART:-empty}: want envtest, perhaps with core or rest, or baddays, or kind" >&2; exit 1 ;;
esac

hack/ensure-redis.sh
KUBEBUILDER_ASSETS=$(hack/envtest/servers.sh "${servers[@]}" | tail -n 1)
export KUBEBUILDER_ASSETS REDISTEST_REQUIRED=1
if [ "$suite" = envtest ]; then
	"$GO" tool -modfile=hack/tools/go.mod kustomize version # compiles it now, because the compiler would starve running leaders
fi
exec "$GO" -C "test/$suite" test "${flags[@]}" -vet=off -count=1 -timeout 25m -v "$@" .
