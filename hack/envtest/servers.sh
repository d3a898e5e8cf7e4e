#!/usr/bin/env bash
# Prints a folder with etcd, kube-apiserver and the Kubernetes servers that are arguments, for tests. With micromamba they come from
# conda-forge, in seconds. Otherwise build.sh builds them, or takes those of KUBEBUILDER_ASSETS. Benchmarks call build.sh directly,
# because conda-forge's etcd is too old to be a fair peer.
set -euo pipefail
kubernetes=1.34.3 etcd=3.4.16
dir=${XDG_CACHE_HOME:-$HOME/.cache}/go-redlock/envtest/conda-kubernetes-$kubernetes-etcd-$etcd

install() {
	command -v micromamba >/dev/null || return 1
	rm -rf "$dir"
	micromamba create -qy -p "$dir" -c conda-forge "kubernetes-server=$kubernetes" "etcd=$etcd" >&2 && touch "$dir/complete"
}

if [ -z "${KUBEBUILDER_ASSETS:-}" ] && { [ -e "$dir/complete" ] || install; }; then
	echo "$dir/bin"
else
	exec "$(dirname "$0")/build.sh" "$@"
fi
