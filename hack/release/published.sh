# To be sourced: makes the go command use the committed sources as published modules, with the next version in CHANGELOG.md, before
# there is a tag. The caller can use the folder $work too. It is removed at the end.
top=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# The tools must see the same Go as the builds, also if GOTOOLCHAIN selects it. go-licenses knows the standard library by GOROOT, and
# without that variable it would take every package for a part of it.
GOROOT=$("${GO:-go}" env GOROOT)
export GOROOT GOTOOLCHAIN=local PATH=$GOROOT/bin:$PATH GO=$GOROOT/bin/go
module=github.com/ndyakov/go-redlock
version=$(sed -n 's/^## \[\([0-9][^]]*\)\].*/v\1/p' "$top/CHANGELOG.md" | head -n 1)
[ -n "$version" ] || { echo "CHANGELOG.md has no section for a version, such as: ## [1.2.3] - 2006-01-02" >&2; exit 1; }

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
git clone -q "$top" "$work/clone"
# publish VERSION REVISION
publish() { GOMODCACHE=$modules "$GO" -C "$top/hack/release" run . -version "$1" -revision "$2" "$work/clone" "$work/proxy"; }
modules=$("$GO" env GOMODCACHE)
publish "$version" HEAD

# A separate module cache, because the contents of $version may still change. Dependencies come from the machine's cache if possible.
# With -trimpath the build cache works for every value of $work.
GOPROXY=file://$work/proxy,file://$modules/cache/download,$("$GO" env GOPROXY)
export GOPROXY GONOSUMDB=$module GOMODCACHE=$work/modules GOFLAGS="-modcacherw -trimpath" GOWORK=off CGO_ENABLED=0

# raised_module DIR: a copy of the module hack/binary that requires the library as published. A binary from it knows its version.
raised_module() {
	cp -r "$work/clone/hack/binary" "$1"
	"$GO" -C "$1" mod edit -dropreplace "$module" -require "$module@$version"
	"$GO" -C "$1" mod tidy
}
