// Package compat runs the released command, and members of shards, beside the present ones. hack/test-compat.sh builds them.
package compat
