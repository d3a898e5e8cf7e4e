// Package redlockelect adds Redis to the Kubernetes Lease of a program that runs client-go's elector:
//
//	var leader redlockelect.Elector
//	leader.BindFlags(flag.CommandLine) // Without this line, only the variable REDLOCK_REDIS gives the address.
//	...
//	apiwait.Enable(cluster) // cluster is the rest.Config, before any client is made from it.
//	...
//	leader.RunOrDie(ctx, config) // This replaces leaderelection.RunOrDie.
//
// The Lease still decides who leads, so a rolling update can add the address of Redis or remove it. With Redis, the leader lives
// through an outage of the API server, a follower takes over within milliseconds of a release, and each term has an epoch. This is the
// election that package redlockctrl calls OrLease: see https://github.com/ndyakov/go-redlock/blob/main/docs/operators.md#how-it-works.
//
// Cancel ctx at SIGTERM, and wait for OnStoppedLeading before you exit. A leader that just exits leaves a Lease that states eight
// LeaseDurations. A replica without Redis waits that long, as after a rollback: see
// https://github.com/ndyakov/go-redlock/blob/main/docs/operators.md#the-price.
//
// [Elector.NewLeaderElector] replaces client-go's function of that name. The guide is
// https://github.com/ndyakov/go-redlock/blob/main/docs/client-go.md.
//
// The package installs no signal handler, and does not import controller-runtime.
package redlockelect
