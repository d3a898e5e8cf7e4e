// Package compat runs the command, members of shards, jobs, operators and fenced clients of each release beside the present ones, and the
// present ones as the Redis user that each release documents. hack/test-compat.sh builds them, and compares the API.
package compat
