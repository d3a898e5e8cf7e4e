#!/usr/bin/env bash
# Fuzzes each target in this repository, and fails at the end if one has found a fault. Go stores such an input in the package's
# testdata/fuzz, where it becomes a test. Arguments go to `go test`.
#   FUZZTIME   how long to fuzz each target
#   RUN        a regexp: only the targets whose folder or name matches
set -euo pipefail
cd "$(dirname "$0")/.."

targets=$(grep -roE --include='*_test.go' '^func Fuzz[A-Za-z0-9_]*' . | sed -E 's|/[^/]*:func | |' | grep -E "${RUN:-.}" | sort) ||
	{ echo "RUN is ${RUN:-empty}, and matches no target" >&2; exit 1; }
log=$(mktemp)
trap 'rm -f "$log"' EXIT

# fuzz FOLDER NAME ARGUMENT...
fuzz() { "${GO:-go}" -C "$1" test -vet=off -run '^$' -fuzz "^$2\$" -fuzztime "${FUZZTIME:-2m}" "${@:3}" . </dev/null 2>&1 | tee "$log"; }

# Before Go 1.27, the end of the time is sometimes reported as a failure: https://go.dev/issue/75804. Such a run is repeated once.
is_false_alarm() { grep -qx ' *context deadline exceeded' "$log" && ! grep -q 'Failing input' "$log"; }

failed=
while read -r folder name; do
	echo "=== $folder $name"
	fuzz "$folder" "$name" "$@" || { is_false_alarm && fuzz "$folder" "$name" "$@"; } || failed+=" $name"
done <<<"$targets"
[ -z "$failed" ] || { echo "these targets have failed:$failed" >&2; exit 1; }
