#!/usr/bin/env bash
# Checks the committed sources before a release. With STRICT=1, as in the release workflow, it also fails if a check could not run.
set -euo pipefail
cd "$(dirname "$0")/../.."
[ -z "$(git status --porcelain)" ] || { echo "commit everything first: this checks what is committed" >&2; exit 1; }
GO=${GO:-go}
published=(. integrations/cron integrations/gocron)
failures=0
fail() { echo "FAILED: $*" >&2; failures=$((failures + 1)); }
step() { printf '\n=== %s\n' "$1"; }

# incomplete warns about a check that could not run.
incomplete() {
	printf '\n%s\n!!! NOT CHECKED: %s\n%s\n\n' "$(printf '!%.0s' {1..100})" "$*" "$(printf '!%.0s' {1..100})" >&2
	[ -z "${STRICT:-}" ] || fail "STRICT is set, and this was not checked: $*"
}

# packages DIR: the packages of the module in that folder of the clone that users can import or run.
packages() { "$GO" -C "$work/clone/$1" list ./... | grep -vE "^$module/(internal/testkit|test|hack|examples)(/|\$)"; }

step "the dependencies are what go.sum says"
for dir in . integrations/*/ hack/binary; do
	"$GO" -C "$dir" mod verify || fail "go mod verify in $dir"
done

. hack/release/published.sh
GOMODCACHE=$modules GOBIN=$work/bin "$GO" -C hack/release install tool
PATH=$work/bin:$PATH
step "$version in the modules"
for gomod in integrations/*/go.mod; do
	grep -q "$module $version\$" "$gomod" || fail "$gomod does not require $module $version"
done

step "the API against the last tag"
last=$(git describe --tags --abbrev=0 --match 'v[0-9]*' HEAD 2>/dev/null || true)
if [ "$last" = "$version" ]; then last=$(git describe --tags --abbrev=0 --match 'v[0-9]*' HEAD~1 2>/dev/null || true); fi
echo "the last tag is ${last:-none}"
[ -z "$last" ] || publish "$last" "$last"
(cd "$work/clone" && gorelease -base="${last:-none}" -version="$version") || fail "gorelease"

step "a program that uses the published modules"
mkdir "$work/user"
(
	cd "$work/user"
	"$GO" mod init example.com/user
	printf 'package main\n\nimport _ "%s/redlock"\n\nfunc main() {}\n' "$module" >main.go
	{ "$GO" get "$module@$version" && "$GO" mod tidy && "$GO" build .; } || exit 1
	echo "redlock alone needs: $("$GO" list -deps -f '{{with .Module}}{{.Path}}{{end}}' . | sort -u | grep -v '^example.com' | paste -sd ' ')"
	{
		printf 'package main\n\nimport (\n'
		for dir in "${published[@]}"; do
			packages "$dir" | grep -vE '/(cmd|internal)/' | xargs printf '\t_ "%s"\n'
		done
		printf ')\n\nfunc main() {}\n'
	} >main.go
	"$GO" get "$module/integrations/cron@$version" "$module/integrations/gocron@$version" && "$GO" mod tidy && "$GO" build .
) || fail "it cannot be built"

step "licences of what is built in"
allowed=Apache-2.0,BSD-2-Clause,BSD-3-Clause,BSL-1.0,ISC,MIT,Unlicense # BSL-1.0 is the licence of Boost.
for dir in "${published[@]}"; do
	(cd "$work/clone/$dir" && go-licenses check --ignore "$module" --allowed_licenses="$allowed" $(packages "$dir")) ||
		fail "$dir has a dependency whose licence is not one of $allowed"
done

# scan DIR: searches the packages of that module for calls to vulnerable code. They get the versions of hack/binary, which the
# binaries have, and which SECURITY.md tells users of the libraries to take.
scan() (
	scratch=$(mktemp -d -p "$work")/module
	raised_module "$scratch"
	cd "$scratch"
	"$GO" get $(packages "$1" | sed "s/\$/@$version/") && govulncheck ${database:+-db "$database"} $(packages "$1")
)

step "known vulnerabilities"
database=
if ! scan . >"$work/scan" 2>&1 && grep -q "fetching vulnerabilities" "$work/scan"; then
	# The same reports are in a Go module, some weeks older.
	reports=$("$GO" mod download -json golang.org/x/vulndb@latest 2>/dev/null | sed -n 's/^\t"Dir": "\(.*\)",$/\1/p' || true)
	database=file://$reports/data/osv
	incomplete "vulnerabilities in the database of today, which cannot be reached${reports:+; instead in ${reports##*/}}"
fi
for dir in "${published[@]}"; do
	[ "$database" != file:///data/osv ] || break # The module cannot be reached either.
	scan "$dir" >"$work/scan" 2>&1 && { grep -E '^(No vulnerabilities found|Your code is affected)' "$work/scan"; continue; }
	cat "$work/scan"
	fail "govulncheck in $dir: take the newest Go, and raise the module that it names in hack/binary"
done

step "reproducible binaries"
platform=$("$GO" env GOOS)/$("$GO" env GOARCH)
hack/release/build.sh "$work/first" "$platform"
GOCACHE=$work/cache hack/release/build.sh "$work/second" "$platform"
cmp "$work/first/SHA256SUMS" "$work/second/SHA256SUMS" || fail "two builds differ"

step "summary"
[ "$failures" = 0 ] || { echo "$failures checks of $version failed" >&2; exit 1; }
echo "$version can be tagged"
