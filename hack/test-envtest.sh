#!/usr/bin/env bash
# Runs the tests in test/envtest and test/baddays, or with SUITE=kind those in test/kind, with a real kube-apiserver and etcd.
# Arguments go to `go test`, such as -run Migration.
set -euo pipefail
cd "$(dirname "$0")/.."
export GO=${GO:-go}
suite=${SUITE:-envtest}

hack/ensure-redis.sh
more=()
if [ "$suite" = kind ]; then more=(kube-controller-manager); fi # which makes the endpoints of Services
KUBEBUILDER_ASSETS=$(hack/envtest/servers.sh "${more[@]}" | tail -n 1)
export KUBEBUILDER_ASSETS REDISTEST_REQUIRED=1
status=0
# test/kind is a module of its own. Measurements run alone. The other tests mostly wait, so many can run at the same time.
"$GO" -C "test/$suite" test -tags "$suite" -race -vet=off -count=1 -timeout 25m -parallel 6 -v "$@" . || status=$?
if [ "$suite" = envtest ]; then
	# Not with the race detector: it would slow the 130 processes whose times are judged. TestBadDays is for `make bad-days`.
	"$GO" -C test/baddays test -tags envtest -vet=off -count=1 -timeout 20m -v -skip '^TestBadDays$' "$@" . || status=$?
fi
exit "$status"
