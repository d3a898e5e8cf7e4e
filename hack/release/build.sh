#!/usr/bin/env bash
# build.sh DIR [GOOS/GOARCH...]: builds the redlock command for each platform, with the licences of its dependencies and SHA256SUMS.
# With the same commit and the same version of Go, the binaries are identical on any machine.
set -euo pipefail
out=$1
shift
platforms=("$@")
[ $# -gt 0 ] || platforms=(linux/amd64 linux/arm64 darwin/amd64 darwin/arm64 windows/amd64)
mkdir -p "$out"
out=$(cd "$out" && pwd)
. "$(dirname "${BASH_SOURCE[0]}")/published.sh"

licences=$(GOMODCACHE=$modules "$GO" -C "$top/hack/release" tool -n go-licenses)
unset GOBIN GOEXPERIMENT GOAMD64 GOARM64 GODEBUG
raised_module "$work/binary"
cd "$work/binary"
for platform in "${platforms[@]}"; do
	os=${platform%/*} arch=${platform#*/} suffix=
	if [ "$os" = windows ]; then suffix=.exe; fi
	GOOS=$os GOARCH=$arch "$GO" build -ldflags '-s -w' -o "$out/redlock-$version-$os-$arch$suffix" "$module/cmd/redlock"
	notices=$work/licences-$os-$arch
	GOOS=$os GOARCH=$arch "$licences" save "$module/cmd/redlock" --save_path "$notices"
	install -D -m 644 "$("$GO" env GOROOT)/LICENSE" "$notices/go/LICENSE"
	(cd "$notices" && find . -type f | LC_ALL=C sort | xargs tail -n +1) >"$out/redlock-$version-$os-$arch-licences.txt"
done
(cd "$out" && sha256sum redlock-"$version"-* >SHA256SUMS && cat SHA256SUMS)
