#!/usr/bin/env bash
# image.sh IMAGE CMD COMMAND...: builds an image without a registry, from this machine's commands and their libraries. CMD is its
# default command, as JSON.
set -euo pipefail
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT

mkdir "$root/bin" "$root/data"
for command in "${@:3}"; do
	path=$(readlink -f "$(command -v "$command")")
	cp "$path" "$root/bin/$command"
	ldd "$path" | grep -oE '/[^ )]+' | xargs -I{} cp --parents -L {} "$root"
done
chmod 755 "$root"
tar -C "$root" -c . | docker import -c 'ENV PATH=/bin' -c "CMD $2" - "$1"
