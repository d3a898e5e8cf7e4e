#!/usr/bin/env bash
# Runs the tests in the files with the build tag long, without the other tests of their packages. Arguments go to `go test`.
set -euo pipefail
cd "$(dirname "$0")/.."

files=$(
	grep -rlE --include='*_test.go' '^//go:build (.* )?long( |$)' .
	grep -l inBothModes ./cronjob/*_test.go # with the tag, these also run on three nodes
)
tests=$(xargs sed -nE 's/^func ((Test|Example|Fuzz)[A-Za-z0-9_]*)\(.*/\1/p' <<<"$files" | paste -sd '|' -)
packages=$(sed 's|/[^/]*$||' <<<"$files" | sort -u)
# Some packages run more tests at a time than there are cores, because their quick tests wait. Most long tests compute.
# shellcheck disable=SC2086 # one word for each package
exec "${GO:-go}" test -tags long -parallel "$(getconf _NPROCESSORS_ONLN)" -run "^($tests)\$" "$@" $packages
