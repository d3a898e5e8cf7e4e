#!/usr/bin/env bash
# Checks the rules on imports in CONTRIBUTING.md and the layers in docs/design/architecture.md, except for tests.
set -euo pipefail
shopt -s nullglob
cd "$(dirname "$0")/.."
GO=${GO:-go}
module=$("$GO" list -m)
status=0

# forbid PACKAGES PATTERN REASON: none of PACKAGES may depend on a package whose path matches PATTERN.
forbid() {
	local deps found
	deps=$("$GO" list -deps $1) # ends the script if it fails
	found=$(grep -E "$2" <<<"$deps") || return 0
	printf '%s: %s, but imports:\n%s\n' "$1" "$3" "$found"
	status=1
}
forbid "./redlock ./connect ./internal/candidate ./internal/runs" 'k8s\.io|prometheus' "must not need Kubernetes or Prometheus"
forbid ./apiwait 'redis|sigs\.k8s\.io/controller-runtime' "must not need Redis or controller-runtime"
forbid ./cronjob 'k8s\.io' "must not need Kubernetes"
forbid "./redlock/internal/... ./internal/wire" "^$module/redlock$" "must not know Manager or Lock"
forbid "$(echo ./redlock/internal/{quorum,witness,history,members})" 'redis|^net$' "must do no I/O"
forbid ./election "^$module/resourcelock" "must not depend on the other way to elect"
forbid ./shards "^$module/resourcelock" "must not depend on the other way to elect"
forbid ./election 'sigs\.k8s\.io/controller-runtime' "must not need controller-runtime"
forbid "./shards ./redlockelect ./resourcelock" 'sigs\.k8s\.io/controller-runtime' "must not need controller-runtime"
forbid ./resourcelock "^$module/election" "must not depend on the other way to elect"
forbid "$("$GO" list ./internal/... | grep -vE '/internal/(kube|testkit)/')" 'k8s\.io' "only internal/kube may need Kubernetes"
forbid "$(echo ./internal/{hook,backoff,boottime,health,termkey,outage,warning,redislog,memredis,textfile,shardgroup})" "^$module/redlock$" "must not know Manager or Lock"
only_tests="^$module/(internal/testkit|test|hack)(/|$)"
for gomod in go.mod examples/*/go.mod integrations/*/go.mod; do
	cd "$(dirname "$gomod")"
	packages=$("$GO" list ./... | grep -vE "$only_tests")
	forbid "$packages" "$only_tests" "product code must not depend on what only tests use"
	cd "$OLDPWD"
done
exit $status
