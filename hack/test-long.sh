#!/usr/bin/env bash
# Runs the tests in the files with the build tag long. The other tests of a package run only if one of its files has the line
# //long:package. Arguments go to `go test`.
set -euo pipefail
cd "$(dirname "$0")/.."

files=$(
	grep -rlE --include='*_test.go' '^//go:build (.* )?long( |$)' .
	grep -rlx --include='*_test.go' //long:package . | while read -r file; do ls "${file%/*}"/*_test.go; done
)
tests=$(xargs sed -nE 's/^func ((Test|Example|Fuzz)[A-Za-z0-9_]*)\(.*/\1/p' <<<"$files" | paste -sd '|' -)
packages=$(sed 's|/[^/]*$||' <<<"$files" | sort -u)
# Some packages run more tests at a time than there are cores, because their quick tests wait. Most long tests compute.
# shellcheck disable=SC2086 # one word for each package
exec "${GO:-go}" test -tags long -parallel "$(getconf _NPROCESSORS_ONLN)" -run "^($tests)\$" "$@" $packages
