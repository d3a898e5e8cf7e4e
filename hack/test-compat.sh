#!/usr/bin/env bash
# Checks the two promises of docs/migrating.md#upgrade against each released commit. PART=newest takes only the last of them, and
# PART=older the others. Arguments go to `go test`.
set -euo pipefail
cd "$(dirname "$0")/.."
GO=${GO:-go}
releases="554a870 a946469 74d4490 9e2fcc6 18cc745 c208dc3 d469850 5499013 6ae6bc7"
case ${PART:-} in
"") ;;
newest) releases=${releases##* } ;;
older) releases=${releases% *} ;;
*) echo "PART is $PART: want newest or older" >&2; exit 1 ;;
esac
cache=${XDG_CACHE_HOME:-$HOME/.cache}/go-redlock/releases
programs=$PWD/test/compat/testdata
apidiff=$("$GO" -C hack/release tool -n apidiff)
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT

# public_packages TREE: the folders that a program can import, in all modules.
public_packages() {
	(cd "$1" && find . -name '*.go' ! -name '*_test.go' | sed 's|^\./||; s|/[^/]*$||' | sort -u) |
		grep -Ev '^(cmd|examples|hack|test)(/|$)|(^|/)(internal|testdata)(/|$)'
}

# build TREE FOLDER: the command, and the program in testdata for each package that has one.
build() {
	"$GO" -C "$1" build -buildvcs=false -o "$2/command" ./cmd/redlock
	for package in $(public_packages "$1"); do
		if [ -f "$programs/$package/main.go" ]; then
			"$GO" -C "$1/$package" build -o "$2/$package/program" "$programs/$package/main.go"
		fi
	done
}

# unpack RELEASE TREE: its sources, with the API of each package and its binaries.
unpack() {
	mkdir -p "$2"
	git archive "$1" | tar -x -C "$2"
	for package in $(public_packages "$2"); do (cd "$2/$package" && "$apidiff" -w api .); done
	build "$2" "$2"
	touch "$2/complete"
}

# A release is unpacked again when one of these changes.
inputs=$({ "$GO" version; cat hack/test-compat.sh hack/release/go.mod; find "$programs" -name main.go -exec cat {} +; } | git hash-object --stdin)
trees=
for release in $releases; do
	tree=$cache/$inputs/$release
	trees=${trees:+$trees:}$tree
	[ -f "$tree/complete" ] || unpack "$release" "$tree"
	for package in $(public_packages "$tree"); do
		[ -d "$package" ] || { echo "$package of $release is gone" >&2; exit 1; }
		api=$tmp/${package//\//-}.api
		[ -f "$api" ] || (cd "$package" && "$apidiff" -w "$api" .)
		# A signature with the same text differs only by the version of a dependency, which the user chooses.
		broken=$("$apidiff" -incompatible "$tree/$package/api" "$api" | sed '/: changed from \(.*\) to \1$/d')
		[ -z "$broken" ] || { printf '%s breaks programs of %s:\n%s\n' "$package" "$release" "$broken" >&2; exit 1; }
	done
done
build . "$tmp/present"
KUBEBUILDER_ASSETS=$(GO=$GO hack/envtest/servers.sh) # operators need a Lease
export KUBEBUILDER_ASSETS
# The tests mostly wait for ticks and renewals.
COMPAT_RELEASES=$trees COMPAT_PRESENT=$tmp/present "$GO" test -tags compat -vet=off -count=1 -parallel 8 "$@" ./test/compat
