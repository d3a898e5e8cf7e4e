// Package baddays measures what outages cost an operator that is elected with a Kubernetes Lease, with Redis, and with both. The
// operator has an ordinary controller, and works when that controller reconciles objects. Each row in rows_test.go and
// recoveryrows_test.go is written once, for the default durations, and has two uses:
//
//   - `make bad-days` runs all rows, and writes the first two tables of docs/benchmarks.md. It fails if it cannot measure, and never
//     because a figure is bad.
//   - `make test-envtest` runs the rows that have a limit, with short durations and each beside a Lease alone. It fails if a row
//     exceeds its limit.
//
// Both are tests with the build tag envtest, so that they can use the servers and proxies of internal/testkit.
package baddays
