#!/usr/bin/env bash
# Runs the product's tests in the files with the build tag long. The other tests of a package run only if one of its files has the
# line //long:package. Arguments go to `go test`.
set -euo pipefail
cd "$(dirname "$0")/.."

# files_with LINE: the product's test files that have such a line. The Makefile runs the suites and the test kit whole.
files_with() { grep -rlxE --include='*_test.go' --exclude-dir={test,hack,testkit} "$1" .; }

files=$(
	files_with '//go:build (.* )?long( .*)?'
	files_with //long:package | while read -r file; do ls "${file%/*}"/*_test.go; done
)
tests=$(xargs sed -nE 's/^func ((Test|Example|Fuzz)[A-Za-z0-9_]*)\(.*/\1/p' <<<"$files" | paste -sd '|' -)
packages=$(sed 's|/[^/]*$||' <<<"$files" | sort -u)
# Some packages run more tests at a time than there are cores, because their quick tests wait. Most long tests compute.
# shellcheck disable=SC2086 # one word for each package
exec "${GO:-go}" test -tags long -parallel "$(getconf _NPROCESSORS_ONLN)" -run "^($tests)\$" "$@" $packages
