#!/usr/bin/env bash
# Checks the two promises of docs/compatibility.md against the released commit. Arguments go to `go test`.
set -euo pipefail
cd "$(dirname "$0")/.."
GO=${GO:-go} released=554a870
old=${XDG_CACHE_HOME:-$HOME/.cache}/go-redlock/released-$released
apidiff=$("$GO" -C hack/release tool -n apidiff)
packages="election fenced redlock redlock/redlockprom resourcelock shards shards/shardctrl integrations/cron integrations/gocron"

if [ ! -x "$old/redlock.bin" ]; then
	mkdir -p "$old"
	git archive $released | tar -x -C "$old"
	for package in $packages; do (cd "$old/$package" && "$apidiff" -w api .); done
	"$GO" -C "$old" build -o redlock.bin ./cmd/redlock
fi
for package in $packages; do
	# A signature with the same text differs only by the version of a dependency, which the user chooses.
	broken=$(cd "$package" && "$apidiff" -incompatible "$old/$package/api" . | sed '/: changed from \(.*\) to \1$/d')
	[ -z "$broken" ] || { printf '%s breaks programs:\n%s\n' "$package" "$broken" >&2; exit 1; }
done
members=$(mktemp -d)
trap 'rm -rf "$members"' EXIT
member=$PWD/test/compat/testdata/member/main.go
"$GO" -C "$old" build -o "$members/released" "$member"
"$GO" build -o "$members/present" "$member"
export RELEASED_REDLOCK=$old/redlock.bin RELEASED_MEMBER=$members/released PRESENT_MEMBER=$members/present
"$GO" test -tags compat -vet=off -count=1 "$@" ./test/compat
