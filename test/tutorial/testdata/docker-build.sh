#!/usr/bin/env bash
# docker-build.sh build -t IMAGE .: builds what kubebuilder's Dockerfile builds, with this machine's Go and no base image.
set -euo pipefail
context=$(mktemp -d)
trap 'rm -rf "$context"' EXIT

CGO_ENABLED=0 go build -trimpath -o "$context/manager" cmd/main.go
printf 'FROM scratch\nCOPY manager /\nUSER 65532:65532\nENTRYPOINT ["/manager"]\n' >"$context/Dockerfile"
DOCKER_BUILDKIT=0 docker build -q -t "$3" "$context"
