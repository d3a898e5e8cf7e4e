#!/usr/bin/env bash
# adopt.sh DIR: does in DIR what the maintainer of an operator with the lowest versions would, and leaves the binary DIR/adopted.
set -euo pipefail
work=$1 top=$(git rev-parse --show-toplevel) module=github.com/ndyakov/go-redlock modules=$(go env GOMODCACHE)
export GOWORK=off GOFLAGS="-modcacherw -buildvcs=false" GONOSUMDB=$module

# The working tree, as a repository with a tag and as a module zip.
git init -q "$work/library"
library() { git -C "$work/library" -c user.name=test -c user.email=test@example.com "$@"; }
library --work-tree="$top" add -A "$top"
library commit -qm release
library tag v0.2.0
go -C "$top/hack/release" run . -version v0.2.0 "$work/library" "$work/proxy"

cp -r "$top/test/envtest/testdata/operator" "$work/before"
cd "$work/before"
cp "$top/go.sum" .
printf 'module example.com/operator\ngo 1.25.0\nrequire sigs.k8s.io/controller-runtime v0.23.0\n' >go.mod
printf 'require github.com/redis/go-redis/v9 v9.20.1\n' >>go.mod
printf 'package main\nimport _ "github.com/redis/go-redis/v9"\n' >cache.go
go mod tidy
# The modules under golang.org/x may move, because the library requires versions without known vulnerabilities.
pins() { { grep -E '^(go|toolchain) ' go.mod; go list -e -m -f '{{.Path}} {{.Version}}' all; } | grep -v '^golang.org/x/' | sort; }
pins >"$work/pins"

adopt() (
	cp -r "$work/before" "$work/$1"
	cd "$work/$1"
	export GOMODCACHE=$work/modules # so that this v0.2.0 stays out of the machine's cache
	rm -rf "$GOMODCACHE/$module@v0.2.0" "$GOMODCACHE/cache/download/$module"
	sed -e "s|^import (|&\n\"$module/election\"\n\"$module/redlockctrl\"|" \
		-e 's|flag.Parse()|var leader redlockctrl.Config\nleader.BindFlags(flag.CommandLine)\n&|' \
		-e 's|ctrl.NewManager|leader.NewManager|' \
		-e 's|\(.*"Reconciling"\))|epoch, _ := election.EpochFrom(ctx)\n\1, "epoch", epoch)|' ../before/main.go | gofmt >main.go
	[ "$(diff ../before/main.go main.go | grep -c '^>')" -le 10 ]
	go get "$module@v0.2.0"
	go mod tidy
	moved=$(pins | comm -23 "$work/pins" -)
	[ -z "$moved" ] || { echo "these pins have moved: $moved"; exit 1; }
)
proxies=file://$modules/cache/download,$(go env GOPROXY)
GOPROXY=$proxies GONOPROXY=$module GIT_ALLOW_PROTOCOL=file \
	GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0="url.file://$work/library.insteadOf" GIT_CONFIG_VALUE_0="https://$module" adopt git
GOPROXY=file://$work/proxy,$proxies adopt zip
cmp "$work/git/go.sum" "$work/zip/go.sum"

# The other modules are compiled already in the machine's cache.
cd "$work/zip"
mv "$work/modules/$module@v0.2.0" "$work/downloaded"
go mod edit -replace "$module=$work/downloaded"
go build -o "$work/adopted" .
