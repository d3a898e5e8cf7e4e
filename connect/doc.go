// Package connect creates a [redlock.Manager] from an address, flags or environment variables. Every lock, election and job needs
// a Manager. This package gives it go-redis clients whose timeouts suit leases.
//
//	leases, err := connect.To("redis:6379")
//	if err != nil {
//		return err
//	}
//	defer leases.Close()
//	return election.Lead(ctx, election.Config{Manager: leases.Manager, Name: "importer"}, work)
//
// [To] and [Open] do not use the network, so a program can start while Redis is unavailable. Create one [Connection] per process, and
// share it between all locks and elections. Errors never contain a password.
//
// # Addresses
//
// An address has one of these forms. Use rediss for TLS.
//
//	host:6379
//	redis://user:password@host:6379/2
//	unix:///run/redis.sock?db=2
//	redis-sentinel://host,host,host?master_name=NAME
//	redis-cluster://host,host
//
// Three or more addresses are the nodes of a Redlock. A Cluster is one node, however many shards it has.
//
// # Flags and variables
//
// For other settings, pass a [Config] to [Open], as in the example below. [Config.BindFlags] adds flags, and [Config.ReadEnvironment] reads
// variables such as REDLOCK_REDIS and REDLOCK_PASSWORD. A flag overrides a variable, and a variable overrides a field.
//
// # Passwords and certificates
//
// Each new connection rereads the password and certificate files, so you can rotate them without a restart. For a token that expires,
// set [Config.Credentials].
//
// # Further reading
//
//   - Settings for a Redis that can lose data or fail over: https://github.com/ndyakov/go-redlock/blob/main/docs/redis.md
//   - Flags, TLS and Sentinel: https://github.com/ndyakov/go-redlock/blob/main/docs/connect.md
//   - ACL permissions: https://github.com/ndyakov/go-redlock/blob/main/docs/connect.md#a-redis-user
//   - DNS failover: https://github.com/ndyakov/go-redlock/blob/main/docs/connect.md#dns-failover
//   - Your own go-redis clients: https://github.com/ndyakov/go-redlock/blob/main/docs/connect.md#with-clients-of-your-own
package connect
