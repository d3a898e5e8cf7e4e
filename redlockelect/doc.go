// Package redlockelect adds Redis to the Kubernetes Lease of a program that runs client-go's elector:
//
//	var leader redlockelect.Elector
//	leader.BindFlags(flag.CommandLine) // Optional: REDLOCK_REDIS also sets the address.
//	...
//	apiwait.Enable(cluster) // cluster is the rest.Config, before any client is made from it.
//	...
//	leader.RunOrDie(ctx, config) // This replaces leaderelection.RunOrDie.
//
// The Lease still decides who leads, so the leader survives a Redis outage, and a rolling update can add or remove Redis. With Redis, the
// leader also survives an API server outage, a follower takes over within milliseconds of a release, and each term has an epoch. Package
// redlockctrl calls this mode OrLease: see https://github.com/ndyakov/go-redlock/blob/main/docs/operators.md#how-it-works.
//
// Cancel ctx on SIGTERM, and wait for OnStoppedLeading before you exit. Otherwise the Lease stays valid for eight LeaseDurations, and a
// replica without Redis, for example after a rollback, waits that long: see
// https://github.com/ndyakov/go-redlock/blob/main/docs/operators.md#worst-case-failover-time.
//
// [Elector.NewLeaderElector] replaces leaderelection.NewLeaderElector. For the full guide, see
// https://github.com/ndyakov/go-redlock/blob/main/docs/client-go.md.
//
// The package installs no signal handler, and does not import controller-runtime.
package redlockelect
