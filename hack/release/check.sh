#!/usr/bin/env bash
# Checks the committed sources before a release. With STRICT=1, as in the release workflow, it also fails if a check could not run.
set -euo pipefail
cd "$(dirname "$0")/../.."
[ -z "$(git status --porcelain)" ] || { echo "commit everything first: this checks what is committed" >&2; exit 1; }
GO=${GO:-go}
failures=0
fail() { echo "FAILED: $*" >&2; failures=$((failures + 1)); }
step() { printf '\n=== %s\n' "$1"; }

# incomplete warns about a check that could not run.
incomplete() {
	printf '\n%s\n!!! NOT CHECKED: %s\n%s\n\n' "$(printf '!%.0s' {1..100})" "$*" "$(printf '!%.0s' {1..100})" >&2
	[ -z "${STRICT:-}" ] || fail "STRICT is set, and this was not checked: $*"
}

# scan searches the published packages of the module in a folder for calls to vulnerable code.
scan() { (cd "$work/clone/$1" && govulncheck ${database:+-db "$database"} $(packages)) 2>&1; }
# packages lists the packages of the current module that users can import or run.
packages() { "$GO" list ./... | grep -vE "^$module/(internal/testkit|test|hack|examples)(/|\$)"; }

step "the dependencies are what go.sum says"
for dir in . integrations/*/; do
	"$GO" -C "$dir" mod verify || fail "go mod verify in $dir"
done

. hack/release/published.sh
GOMODCACHE=$modules GOBIN=$work/bin "$GO" -C hack/release install tool
PATH=$work/bin:$PATH
date=$(sed -n "s/^## \[${version#v}\] - //p" CHANGELOG.md)
step "$version in the changelog and in the modules"
if ! [[ $date =~ ^[0-9]{4}-[0-9]{2}-[0-9]{2}$ ]]; then
	[ -z "${STRICT:-}" ] || fail "CHANGELOG.md has \"$date\" for the date of $version"
	echo "its date is still to be filled in: $date"
fi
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
		for package in connect cronjob election electiontest fenced redlockctrl redlockelect integrations/cron integrations/gocron redlock redlock/redlockprom resourcelock shards; do
			printf '\t_ "%s/%s"\n' "$module" "$package"
		done
		printf ')\n\nfunc main() {}\n'
	} >main.go
	"$GO" get "$module/integrations/cron@$version" "$module/integrations/gocron@$version" && "$GO" mod tidy && "$GO" build .
) || fail "it cannot be built"

step "licences of what is built in"
allowed=Apache-2.0,BSD-2-Clause,BSD-3-Clause,ISC,MIT
for dir in . integrations/cron integrations/gocron; do
	(cd "$work/clone/$dir" && go-licenses check --allowed_licenses="$allowed" $(packages)) ||
		fail "$dir has a dependency whose licence is not one of $allowed"
done

step "known vulnerabilities"
database=
if ! scan . >"$work/scan" && grep -q "fetching vulnerabilities" "$work/scan"; then
	# The same reports are in a Go module, some weeks older.
	reports=$("$GO" mod download -json golang.org/x/vulndb@latest 2>/dev/null | sed -n 's/^\t"Dir": "\(.*\)",$/\1/p' || true)
	database=file://$reports/data/osv
	incomplete "vulnerabilities in the database of today, which cannot be reached${reports:+; instead in ${reports##*/}}"
fi
for dir in . integrations/cron integrations/gocron; do
	[ "$database" != file:///data/osv ] || break # nor the module
	scan "$dir" >"$work/scan" && { tail -n 1 "$work/scan"; continue; }
	cat "$work/scan"
	if grep -qE 'affected by [0-9]+ vulnerabilit(y|ies) from the Go standard library' "$work/scan"; then
		incomplete "the binaries of a release, which need a newer Go than $("$GO" env GOVERSION)"
		# The summary of govulncheck does not count a module that shares a vulnerability with the standard library.
		shared=$(sed -n 's/^  Module: //p' "$work/scan" | sort -u | paste -sd ' ')
		[ -z "$shared" ] || incomplete "whether a newer Go is enough: the report also names $shared"
	else
		fail "govulncheck in $dir"
	fi
done

step "reproducible binaries"
platform=$("$GO" env GOOS)/$("$GO" env GOARCH)
hack/release/build.sh "$work/first" "$platform"
GOCACHE=$work/cache hack/release/build.sh "$work/second" "$platform"
cmp "$work/first/SHA256SUMS" "$work/second/SHA256SUMS" || fail "two builds differ"

step "summary"
[ "$failures" = 0 ] || { echo "$failures checks of $version failed" >&2; exit 1; }
echo "$version can be tagged"
