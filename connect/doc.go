// Package connect makes a [redlock.Manager] from an address, from flags or from the environment. Every lock, election and job needs
// a Manager. This package gives it go-redis clients whose timeouts suit leases, and closes them at the end.
//
//	leases, err := connect.To("redis:6379")
//	if err != nil {
//		return err
//	}
//	defer leases.Close()
//	return election.Lead(ctx, election.Config{Manager: leases.Manager, Name: "importer"}, work)
//
// [To] and [Open] do not use the network, so a program can start while Redis is away. Make one [Connection] for each process, and
// let all its locks and elections share it. No error contains a password.
//
// The guides are https://github.com/ndyakov/go-redlock/blob/main/docs/connect.md, and
// https://github.com/ndyakov/go-redlock/blob/main/docs/redis.md for the settings that your Redis needs. Most programs need no more than
// the next three sections.
//
// # Addresses
//
// An address has one of these forms. Write rediss for TLS; valkey and valkeys mean the same as redis and rediss.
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
// A [Config] has all settings. [Config.BindFlags] adds a flag for each, and [Config.ReadEnvironment] reads variables such as
// REDLOCK_REDIS and REDLOCK_PASSWORD. A flag overrides a variable, and a variable overrides a field.
//
//	config := connect.Config{Manager: redlock.Config{Volatile: true}} // the defaults of this program
//	config.BindFlags(flag.CommandLine, "redis")                       // --redis, --redis-user and so on
//	flag.Parse()
//	if err := config.ReadEnvironment(); err != nil {
//		return err
//	}
//	leases, err := connect.Open(config)
//
// # Passwords and certificates
//
// Each new connection reads the files with passwords and certificates again, so they can be rotated without a restart. For a token
// that expires, set [Config.Credentials].
//
// Files may be UTF-8 or UTF-16. The lines of a PEM file may end in LF, CRLF or CR, and may be indented. If a password has white
// space or quotes around it, a connection first tries it without them. While Redis refuses the password, [redlock.Lock.Lock] keeps
// trying for as long as the lock's expiry, and a renewal is retried until the lease's validity ends.
//
// A server's certificate without a subject alternative name matches no host. It is accepted only if [Config.CAFile] contains it
// byte for byte: it is not enough that a certificate in the file has signed it. It must still be within its validity period, and the
// server must prove that it has the key. For a Cluster or for Sentinels, the file needs the certificate of every such server,
// including the replicas. The first connection takes two handshakes, and the server may log the first one as failed.
//
// # A name that moves
//
// In a failover, a host name can move to another server while the old server still answers. So each connection to a single server
// asks for the server's ID when it logs in. From time to time, the Connection checks the name with one more connection. If another
// primary answers and accepts the password, it closes every connection to the old primary. If the server shows no ID, the Connection
// notices only that the name has another IP.
//
// Some services throttle or bill logins, so the checks are rare. A process that takes or holds leases checks every 5s. Any other
// process checks when it has not logged in for a minute, and before it takes a lease. It then waits up to 0.2s for the result. If the check
// takes longer, the process may take the lease on the old primary, beside a holder on the new one. Only AddressTTL rules that out.
//
// If a check fails, the old connections stay. If a DNS lookup takes longer than 0.2s, a new connection goes to the IP that worked
// last. So an outage of DNS, or a server at maxclients, does no harm while the old connections work.
//
// With [redlock.Config.AddressTTL] there are no checks. Every connection is replaced after 5s instead, and a new one always waits
// for its lookup.
//
// # The rights of the Redis user
//
// The ACL rules to copy are in https://github.com/ndyakov/go-redlock/blob/main/docs/connect.md#a-redis-user. This is what they are for:
//
//	~{ns/name}:lease                    the lease
//	~{ns/name}:epoch, +incr             the counter of epochs; never delete it
//	~{ns/name}:term, ~{ns/name}:timer   the lock delay
//	~{ns/name}:history                  the history, with +lpush +lindex +lset +ltrim +lrange; grant all of these or none
//	+eval +evalsha                      run scripts; Redis checks the commands in them too
//	+get +set +pttl +pexpire +del       read, acquire, renew and release a lease
//	&{ns/name}:released                 announce and learn of a release, with +publish +subscribe +unsubscribe
//	+pubsub|numsub                      count the waiting clients, so that they do not all try at the same moment; optional
//	+ping                               check the subscription every two minutes
//	+info                               notice a restart, a failover, or a name that has moved
//	+config|get +time +cluster|nodes    let Verify check persistence, clocks, and whether two nodes are in one Cluster
//
// The channel is optional. Without it, waiting locks poll every RetryDelay, and candidates every RetryPeriod. Grant the channel,
// +publish and +subscribe together or not at all: a client that can subscribe, but whose lease holder cannot publish, waits until
// the TTL ends. The channel of a lock is its key with the ending :released, which replaces an ending :lease.
//
// To see who leads, a user needs only the key :lease with +get +pttl +eval +evalsha, and the channel with +subscribe +unsubscribe
// +pubsub|numsub +ping. "redlock status" also needs the key :epoch. To ask the leader to step down, the user also needs +set, and
// to name the successor, the key :term.
//
// To run, a job needs only the keys :lease and :last-run, and its counter. The counter is :fence in Go, and :epoch with the
// command. With only these keys, the job ignores suspend, resume, trigger and stop. Without the channel, it looks for such
// requests about once a minute.
//
// HELLO and AUTH need no rule. A Cluster client works without +cluster|shards, but leaves refusals in the ACL log. So does a client
// of your own without +client|setinfo, unless it has DisableIdentity. A client with a ClientName needs +client|setname.
//
// # Clients of your own
//
// [redlock.NewSingle] and [redlock.NewRedlock] take go-redis clients directly, and [redlock.Node] says which kinds. You must then
// take care of the following yourself.
//
// If the name can move to another server, set ConnMaxLifetime to 5s. Otherwise a busy connection stays with the old server for as
// long as that server lives, and there are two leaders. The drawback is that an outage of DNS, or a server at maxclients, then ends
// the term.
//
// Use go-redis v9.24 or later, or set the Mode of MaintNotificationsConfig to ModeDisabled, as a Connection does. When a provider
// announces a move of the server, older versions can give one connection to two commands, so that a held lock is granted again.
//
// A Sentinel client needs short timeouts. To connect, go-redis asks its last Sentinel twice, then asks all Sentinels, and waits for
// the slowest. With its defaults, one silent Sentinel delays it for longer than a lease lasts. Keep ReadTimeout and the Dialer's
// timeout at half of DialTimeout:
//
//	redis.NewFailoverClient(&redis.FailoverOptions{
//		MasterName: "leases", SentinelAddrs: []string{"s1:26379", "s2:26379", "s3:26379"},
//		DialTimeout: time.Second, ReadTimeout: 500 * time.Millisecond, MaxRetries: -1, DialerRetries: 1,
//		Dialer: redis.NewDialer(&redis.Options{DialTimeout: 500 * time.Millisecond}), // with TLS, set TLSConfig here too
//	})
//
// No answer may then take longer than 500ms. A Connection gives up a silent Sentinel as quickly, but still waits for slow Sentinels
// and for the primary.
//
// Behind a proxy such as HAProxy, set min-replicas-to-write in Redis, or [redlock.Config.ReplicaAcks]. Open connections stay on the
// old primary after a failover, and without one of these settings it accepts renewals. With one, the renewal fails, and the Manager
// closes the idle connections of its *redis.Client, at most once a second. The client's hooks see a failed PING for each, although
// none is sent. A follower's subscription may stay on the old primary until Sentinel demotes it.
//
// With TLS, set TLSConfig, also beside a Dialer of your own. go-redis keeps closed TLS connections in its pool, so the Manager
// repeats a command whose connection is closed. A load balancer may drop an idle connection without closing it, so set
// ConnMaxIdleTime below its timeout. A Connection uses 25s.
//
// Elections and jobs wait for a slow Redis up to the client's ReadTimeout, which a Connection sets to 5s. A plain lock waits for
// one OperationTimeout after it has sent a command. Its wait in the queue can add as much again, and so can undoing a failed attempt.
// For a distant server, let the OperationTimeout cover the six round trips that a new connection can need: TCP, TLS, HELLO,
// CLIENT MAINT_NOTIFICATIONS, CLIENT SETINFO, and the command.
//
// After a failover of a Cluster, the client must reload the Cluster's state, which go-redis does only once a minute. The Manager
// makes it reload after a connection error. So pass the Cluster client itself, because its AutoPipeline cannot reload the state.
// While a Cluster moves the slot of an election, leases are renewed as usual, but nobody is elected until all its keys have moved.
package connect
