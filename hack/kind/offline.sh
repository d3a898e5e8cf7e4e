#!/usr/bin/env bash
# offline.sh COMMAND...: starts a kind cluster of three nodes without a container registry, and runs COMMAND, such as
# hack/test-kind.sh. The nodes are built from Go modules and Debian packages, and kept in a cache folder. Needs root on
# Debian 12, amd64. The first start takes a quarter of an hour on two cores, later ones a minute.
#
# Docker and COMMAND run in a separate network namespace, without access to the networks of this machine. With --tutorial before
# COMMAND, the cluster has one node, as the tutorial's has. COMMAND then keeps this machine's network, so that it can download
# modules, and only its kubectl enters the namespace.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
cache=${XDG_CACHE_HOME:-$HOME/.cache}/go-redlock/kind
run=$cache/run
name=go-redlock
export KIND_CLUSTER=$name KUBECONFIG=$run/kubeconfig DOCKER_HOST=unix://$run/docker.sock PATH=$cache/bin:$PATH

inside() { nsenter --net="/var/run/netns/$name" "$@"; } # 'ip netns exec' would hide the control groups

start_docker() {
	# A machine whose root lacks CAP_SYS_RESOURCE cannot give it to a container either.
	printf '{"runtimes": {"modest": {"path": "%s"}}, "default-runtime": "modest"}' "$here/modest-runc" >"$run/daemon.json"
	ip netns add "$name"
	inside ip link set lo up
	inside dockerd --config-file "$run/daemon.json" --data-root "$cache/docker" --exec-root "$run/exec" \
		--pidfile "$run/docker.pid" --host "$DOCKER_HOST" >"$run/dockerd.log" 2>&1 &
	for _ in $(seq 60); do
		if docker info >/dev/null 2>&1; then return; fi
		sleep 0.5
	done
	tail "$run/dockerd.log" >&2
	return 1
}

# network connects Pods with their nodes, and adds routes between the Pods of different nodes.
network() {
	local host pods address other nodes
	inside kubectl wait nodes --all --for 'jsonpath={.spec.podCIDR}' --timeout 2m
	nodes=$(inside kubectl get nodes -o jsonpath='{range .items[*]}{.metadata.name} {.spec.podCIDR} {.status.addresses[?(@.type=="InternalIP")].address}{"\n"}{end}')
	while read -r host pods _; do
		sed "s|PODS|$pods|" "$here/ptp.conflist" | docker exec -i "$host" tee /etc/cni/net.d/10-ptp.conflist >/dev/null
		while read -r other pods address; do
			[ "$other" = "$host" ] || docker exec "$host" ip route replace "$pods" via "$address"
		done <<<"$nodes"
	done <<<"$nodes"
}

cleanup() {
	inside kind delete cluster --name "$name" || true
	if [ -s "$run/docker.pid" ]; then kill "$(cat "$run/docker.pid")"; fi
	wait
	ip netns delete "$name"
}

is_tutorial=false
if [ "$1" = --tutorial ]; then
	is_tutorial=true
	shift
fi

"$here/node.sh" "$cache"
for module in . test/kind hack/tools; do "${GO:-go}" -C "$here/../../$module" mod download; done # COMMAND could not
rm -rf "$run"
mkdir "$run"
trap cleanup EXIT
start_docker
image=kindest/node:$(cat "$cache/version")
docker image inspect "$image" >/dev/null 2>&1 ||
	docker import -c 'ENV container=docker' -c 'ENTRYPOINT ["/usr/local/bin/entrypoint", "/sbin/init"]' "$cache/node.tar" "$image"
cp "$here/cluster.yaml" "$run/"
if $is_tutorial; then sed -i '/role: worker/d' "$run/cluster.yaml"; fi
inside kind create cluster --name "$name" --image "$image" --config "$run/cluster.yaml" --kubeconfig "$KUBECONFIG"
network
inside kubectl wait nodes --all --for condition=Ready --timeout 2m
if $is_tutorial; then
	mkdir "$run/bin"
	printf '#!/bin/sh\nexec nsenter --net=/var/run/netns/%s %s "$@"\n' "$name" "$cache/bin/kubectl" >"$run/bin/kubectl"
	chmod +x "$run/bin/kubectl"
	PATH=$run/bin:$PATH "$@"
else
	inside "$@"
fi
