// Package baddays measures what outages cost an operator that is elected with a Kubernetes Lease, with Redis, and with both. The
// operator has an ordinary controller, and works when that controller reconciles objects. table_test.go lists the tables, and
// setup_test.go the ways and settings that they compare. Each row is written once, for the default durations, and has two uses:
//
//   - `make bad-days` runs all rows, and writes the table of ways to docs/benchmarks.md and the others to results.md. It fails if it
//     cannot measure, and never because a figure is bad.
//   - `make test-envtest` runs the rows that have a limit, with short durations and each beside a Lease alone. It fails if a row
//     exceeds its limit.
//
// Both are tests with the build tag envtest, so that they can use the servers and proxies of internal/testkit.
package baddays
