#!/usr/bin/env bash
# go.mod has the lowest versions. This runs the tests of the library with those of newest.mod, and with the oldest Go. newest.mod
# has the client-go that controller-runtime asks for. client-go.mod is the same with the latest client-go, and the Go that it needs.
# UPDATE=1 first raises both files to the latest releases. Arguments go to `go test`.
set -euo pipefail
cd "$(dirname "$0")/.."
GO=${GO:-go}

# go_for_client_go ARGUMENT...: runs the Go that client-go.mod names. By itself, go would look only at go.mod.
go_for_client_go() { GOTOOLCHAIN=go$(sed -n 's/^go //p' hack/client-go.mod) "$GO" "$@"; }

if [ -n "${UPDATE:-}" ]; then
	"$GO" get -modfile=hack/newest.mod sigs.k8s.io/controller-runtime@latest github.com/redis/go-redis/v9@latest
	"$GO" mod tidy -modfile=hack/newest.mod
	cp hack/newest.mod hack/client-go.mod
	cp hack/newest.sum hack/client-go.sum
	GOTOOLCHAIN=auto "$GO" get -modfile=hack/client-go.mod k8s.io/client-go@latest
	go_for_client_go mod tidy -modfile=hack/client-go.mod
fi
"$GO" test -modfile=hack/newest.mod -tags newest -vet=off -p 4 "$@" \
	./redlock/... ./resourcelock ./internal/kube/... ./internal/redislog ./connect ./election ./electiontest ./redlockctrl ./redlockelect \
	./fenced ./shards/shardctrl ./cmd/redlock/...
"$GO" test -modfile=hack/newest.mod -tags newest -vet=off "$@" ./test/clients
"$GO" test -modfile=hack/newest.mod -tags newest -vet=off "$@" -run '^TestClusterClient' ./test/acl
# For the packages with Kubernetes, go vet checks that they use nothing newer.
# The tests get one CPU, because the runtime of Go 1.25.0 crashes if two synctest bubbles begin to use a WaitGroup at the same moment.
GOTOOLCHAIN=go$("$GO" list -m -f '{{.GoVersion}}') "$GO" test -vet=off -cpu 1 "$@" ./connect ./cronjob

# The packages that use client-go run again with the latest one. The tests of fenced are left out, because they import the fake
# client of controller-runtime, which does not compile with client-go v0.38 yet. So fenced is only built.
latest=(-modfile=hack/client-go.mod '-gcflags=k8s.io/...=-N -l') # Kubernetes compiles faster without optimization
go_for_client_go build "${latest[@]}" ./fenced
go_for_client_go test "${latest[@]}" -vet=off -p 4 "$@" \
	./resourcelock ./internal/kube/... ./election ./electiontest ./redlockctrl ./redlockelect ./shards/...
