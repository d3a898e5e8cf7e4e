// Package servers tests leases and elections with Redis Cluster and Sentinel during failovers, with a Redlock that loses a
// server, and over TLS. The candidates are electors of this library, unmodified LeaderElectors of client-go with a resourcelock,
// and plain leases that are renewed. Each has its own client with go-redis's default options. A judge reads the state of all
// candidates every few milliseconds.
//
// The tests of a Redis that is slow or moves use a field instead: electors, LeaderElectors, shards, jobs and redlock run side by
// side, with the clients of package connect. Names are looked up only in a fake name server.
//
// docs/design/leases.md#failovers lists the possible effects of each failover. The tests check them, and print the measured times.
//
// The tests have the build tag servers. make test-servers runs them, and the packages' own tests, with several servers.
package servers
