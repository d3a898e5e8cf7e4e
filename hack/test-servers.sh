#!/usr/bin/env bash
# Tests with other servers. PARTS chooses among these, and arguments go to `go test`:
#   packages   the tests of leases and elections, with Redis 8.8 and Valkey 9.1
#   oldest     the lock delay, ReplicaAcks and the Redis user with Redis 6.2
#   failovers  test/servers (TLS, Cluster, Sentinel, HAProxy, Redlock) and test/clients, with the redis-server on the PATH
#   redis8     the same failovers with Redis 8.8
#   valkey9    the same failovers with Valkey 9.1
#   kvrocks    an election, a job and doctor with Kvrocks 2.14
# The servers come from conda-forge with micromamba, unless REDIS_8_SERVER, VALKEY_9_SERVER, REDIS_62_SERVER or KVROCKS_SERVER has a path.
set -euo pipefail
cd "$(dirname "$0")/.."
GO=${GO:-go}

hack/ensure-redis.sh
parts=${PARTS:-packages failovers redis8 valkey9 kvrocks}
unset REDIS_SERVER VALKEY_SERVER REDIS_ADDR REDLOCK_REDIS_ADDRS
export REDISTEST_REQUIRED=1

events=$(mktemp)
trap 'rm -f "$events"' EXIT
format=standard-quiet
if [[ " $* " = *" -json "* ]]; then format=standard-json; fi

# on SERVER ARGUMENT...: runs go test, and fails unless a test has logged the start of such a server.
on() {
	"$GO" tool -modfile=hack/tools/go.mod gotestsum --format "$format" --jsonfile "$events" -- -vet=off -count=1 -timeout 20m "${@:2}"
	grep -q ": started $1" "$events" || { echo "no test ran on $1" >&2; exit 1; }
}

packages() {
	redis=$(newest_redis)
	valkey=$(newest_valkey)
	set -- -tags long -p 2 "$@" ./redlock/... ./internal/wire ./resourcelock ./election ./test/acl
	REDIS_SERVER=$redis on "Redis 8" "$@"
	tests=$(sed -n 's/.*"Test":"\([^"/]*\).*"Output":".*: started .* at 127.*/\1/p' "$events" | sort -u | paste -sd '|' -)
	VALKEY_SERVER=$valkey on "Valkey 9" -run "^($tests)\$" "$@" # only those that start a server
}

# from_conda FOLDER PROGRAM VERSION VARIABLE: prints the path of a server, which it installs once unless the variable names one.
from_conda() {
	local dir=${XDG_CACHE_HOME:-$HOME/.cache}/go-redlock/servers/$1
	local server=${!4:-$dir/bin/$2}
	if [ ! -x "$server" ]; then
		command -v micromamba >/dev/null || { echo "$2 $3 is missing: install micromamba, or set $4 to its path" >&2; return 1; }
		micromamba create -qy -p "$dir" -c conda-forge "$2=$3" >&2 || return
	fi
	echo "$server"
}

newest_redis() { from_conda redis-8.8 redis-server 8.8 REDIS_8_SERVER; }
newest_valkey() { from_conda valkey-9.1 valkey-server 9.1 VALKEY_9_SERVER; }

oldest() {
	server=$(from_conda redis-6.2 redis-server 6.2 REDIS_62_SERVER)
	REDIS_SERVER=$server on "Redis 6.2" -tags long "$@" ./redlock ./test/acl \
		-run 'Integration|Snapshot|WithoutTheRecord|FullServer|HoldsOff|ReplicaAcks|MayNotCall|DocumentedUser|UserOfShards'
}

# failovers_on SERVER ARGUMENT...
failovers_on() {
	hack/ensure.sh haproxy haproxy
	on "$1" -tags servers -race -parallel 4 -p 1 "${@:2}" ./test/servers ./test/clients
}

# Slow answers, processes and lookups, the load and imitated services test the client, whatever the server is.
of_the_client='^Test(Slow|Idle|Service)'
failovers() { failovers_on "" "$@"; }

redis8() {
	server=$(newest_redis)
	REDIS_SERVER=$server failovers_on "Redis 8" -skip "$of_the_client" "$@"
}

valkey9() {
	server=$(newest_valkey)
	VALKEY_SERVER=$server failovers_on "Valkey 9" -skip "$of_the_client" "$@"
}

kvrocks() {
	server=$(from_conda kvrocks-2.14 kvrocks 2.14 KVROCKS_SERVER)
	KVROCKS_SERVER=$server on Kvrocks -tags servers,kvrocks -race "$@" ./test/servers -run Kvrocks
}

for part in $parts; do
	case $part in
	packages | oldest | failovers | redis8 | valkey9 | kvrocks) "$part" "$@" ;;
	*) echo "PARTS has $part: want packages, oldest, failovers, redis8, valkey9 or kvrocks" >&2; exit 1 ;;
	esac
done
