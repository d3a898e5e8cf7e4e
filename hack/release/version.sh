#!/usr/bin/env bash
# version.sh [TAG]: prints the version with which CHANGELOG.md begins. It fails if that version has no date, or is not TAG.
set -euo pipefail
cd "$(dirname "$0")/../.."
heading=$(grep -m 1 '^## \[[0-9]' CHANGELOG.md)
[[ $heading =~ ^##\ \[(.+)\]\ -\ [0-9]{4}-[0-9]{2}-[0-9]{2}$ ]] || { echo "CHANGELOG.md has no date in: $heading" >&2; exit 1; }
version=v${BASH_REMATCH[1]}
[ "${1:-$version}" = "$version" ] || { echo "the tag is $1, but CHANGELOG.md begins with $version" >&2; exit 1; }
echo "$version"
