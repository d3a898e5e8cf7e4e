#!/usr/bin/env bash
# Runs the product's tests in the files with the build tag long, and the quick tests of cronjob on three nodes. Arguments go to `go test`.
set -euo pipefail
cd "$(dirname "$0")/.."
long='^//go:build .*\blong\b'

# tests_in FILES: a pattern for their tests.
tests_in() { echo "^($(xargs sed -nE 's/^func ((Test|Example|Fuzz)[A-Za-z0-9_]*)\(.*/\1/p' <<<"$1" | paste -sd '|' -))\$"; }

# The Makefile runs the suites, the examples and the test kit whole.
files=$(grep -rlE --include='*_test.go' --exclude-dir={test,examples,hack,testkit} "$long" .)
packages=$(sed 's|/[^/]*$||' <<<"$files" | sort -u)
# `make test` has run these on one node.
jobs=$(tests_in "$(grep -LE "$long" cronjob/*_test.go)")
# Some packages run more tests at a time than there are cores, because their quick tests wait. Most long tests compute.
# shellcheck disable=SC2086 # one word for each package
exec "${GO:-go}" test -parallel "$(getconf _NPROCESSORS_ONLN)" -run "$(tests_in "$files")|$jobs" -skip "$jobs/^1_nodes\$" "$@" $packages
