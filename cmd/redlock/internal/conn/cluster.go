package conn

import (
	"context"
	"strings"

	"github.com/ndyakov/go-redlock/internal/textfile"
)

// OpenAsCluster connects to the only node of c again, as to a Cluster. It also returns the scheme that the address then has, such
// as "redis-cluster://". The caller closes the Connection.
func (c *Connection) OpenAsCluster(ctx context.Context) (cluster *Connection, scheme string, err error) {
	config := c.config
	address := strings.Trim(textfile.Trim(config.Addresses[0]), ",")
	scheme = "redis-cluster://"
	if given, rest, isURL := strings.Cut(address, "://"); isURL {
		if address = rest; strings.EqualFold(given, "rediss") || strings.EqualFold(given, "valkeys") {
			scheme = "rediss-cluster://"
		}
	}
	config.Addresses = []string{scheme + address}
	if config.Manager.AddressTTL > 0 {
		config.Manager.AddressTTL, config.Manager.Volatile = 0, true // AddressTTL implies Volatile.
	}
	cluster = newConnection(c.Timeout)
	if err = cluster.connect(config); err == nil {
		err = cluster.Ping(ctx)
	}
	if err != nil {
		cluster.Close()
		return nil, "", err
	}
	return cluster, scheme, nil
}
