package connect

import (
	"cmp"
	"reflect"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"

	"github.com/ndyakov/go-redlock/internal/wire"
)

const (
	// serverTimeout is the minimum timeout for a server's answer. controller-runtime gives the API server the same time for a Lease.
	serverTimeout = 5 * time.Second

	// maxIdleTime is below the time after which common load balancers silently drop an idle connection.
	maxIdleTime = 25 * time.Second

	// poolSize leaves room for new connections while many wait for a silent server. The default of go-redis depends on the number of CPUs.
	poolSize = 128
)

// newClient returns the client for an address. The tracker is nil if the address needs no tracking.
func (c *Config) newClient(a address, s *secrets) (client redis.UniversalClient, t *tracker, err error) {
	provider, err := c.credentials(a, s)
	if err != nil {
		return nil, nil, err
	}
	a.tls = a.tls || c.TLS || cmp.Or(c.CAFile, c.CertFile, c.KeyFile, c.ServerName) != ""
	timeout := max(serverTimeout, c.Manager.OperationTimeout)
	d := &dialer{address: a, secrets: s, provider: provider, serverName: c.ServerName, timeout: 2 * timeout} // A DNS lookup alone may take 5s.
	d.advisor = c.newSentinelAdvisor(a)
	o := &redis.UniversalOptions{
		Addrs: a.hosts, IsClusterMode: a.cluster, MasterName: a.master, DB: a.db, CredentialsProviderContext: d.userAndPassword,
		Dialer: d.dial, DialTimeout: d.timeout, ReadTimeout: timeout, ContextTimeoutEnabled: true,
		PoolSize: poolSize, ConnMaxIdleTime: maxIdleTime,
		// A node that refuses connections must fail at once.
		DialerRetries: 1,
		// Sending the client's identity would cost each connection another round trip.
		DisableIdentity: true,
		// Maintenance notifications would cost a round trip too, and go-redis would look the host up in NewClient. Before v9.24 they
		// can also give one connection two users.
		MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled, EndpointType: maintnotifications.EndpointTypeNone},
	}
	useOnePool(o)
	switch {
	case a.cluster:
		cluster := redis.NewClusterClient(o.Cluster())
		cluster.OnNewNode(func(node *redis.Client) { node.AddHook(d.handshake()) })
		return cluster, nil, nil
	case a.master != "":
		adaptive := &adaptiveTimeout{dialer: d, short: max(minSentinelTimeout, c.Manager.OperationTimeout), long: d.timeout}
		o.Dialer, o.MaxRetries, o.OnConnect = adaptive.dial, -1, s.authenticateAtSentinel
		// Each step of a dial has its own timeout. DialTimeout must not expire first, or go-redis would drop a Sentinel that works.
		o.DialTimeout = time.Minute
		o.IdentitySuffix = wire.ClientOfConnect
		client = redis.NewUniversalClient(o)
		client.AddHook(adaptive)
	case c.Manager.AddressTTL > 0:
		o.ConnMaxLifetime, d.mustLookUp = wire.ConnectionLifetime, true
		client = redis.NewClient(o.Simple())
	case a.socket:
		client = redis.NewClient(o.Simple())
	default:
		t = newTracker(o.Simple(), d, c.Manager)
		client = t.client
	}
	client.AddHook(d.handshake())
	return client, t, nil
}

// useOnePool lets pipelines use the connections of single commands. Newer versions of go-redis give pipelines a pool of their own, which
// needs more connections, and cannot get them while Redis is full or Sentinels are slow. The version in go.mod lacks that setting.
func useOnePool(o *redis.UniversalOptions) {
	if size := reflect.ValueOf(o).Elem().FieldByName("PipelinePoolSize"); size.CanInt() {
		size.SetInt(-1)
	}
}
