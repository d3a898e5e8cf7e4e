// Package compat runs the released command beside the present one. hack/test-compat.sh builds it.
package compat
