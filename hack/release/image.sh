#!/usr/bin/env bash
# image.sh DIR ARGUMENT...: builds the image of the command from the Linux binaries that build.sh has put into DIR. The arguments go to
# `docker build`. The image gets this machine's root certificates, for a Redis with TLS.
set -euo pipefail
dist=$1
shift
context=$(mktemp -d)
trap 'rm -rf "$context"' EXIT
for licences in "$dist"/redlock-*-linux-*-licences.txt; do
	binary=${licences%-licences.txt}
	root=$context/${binary##*-}
	install -D -m 755 "$binary" "$root/redlock"
	install -D -m 644 "$licences" "$root/licences.txt"
	install -D -m 644 /etc/ssl/certs/ca-certificates.crt "$root/etc/ssl/certs/ca-certificates.crt"
done
docker build -f "$(dirname "$0")/Dockerfile" "$@" "$context"
