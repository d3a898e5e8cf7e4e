#!/usr/bin/env bash
# Runs the tests in the files with the build tag long, without the other tests of their packages. Arguments go to `go test`.
set -euo pipefail
cd "$(dirname "$0")/.."

files=$(grep -rlE --include='*_test.go' '^//go:build (.* )?long( |$)' .)
tests=$(xargs sed -nE 's/^func ((Test|Example|Fuzz)[A-Za-z0-9_]*)\(.*/\1/p' <<<"$files" | paste -sd '|' -)
packages=$(sed 's|/[^/]*$||' <<<"$files" | sort -u)
# shellcheck disable=SC2086 # one word for each package
exec "${GO:-go}" test -tags long -run "^($tests)\$" "$@" $packages
