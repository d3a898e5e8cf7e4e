package redistest

import (
	"fmt"
	"net"
	"strings"
)

// CutOff parts a server of a proxied Cluster from all others, and from the clients of its proxy. Only clients of its own address
// still reach it. It needs Linux, and Redis 7.
func (c *Cluster) CutOff(s *Server) {
	c.tb.Helper()
	const source = "127.0.0.2" // tells its connections to the bus from those of the others
	c.do(s, "CONFIG", "SET", "bind-source-addr", source)
	for server, bus := range c.proxyBus() {
		if server == s {
			bus.Refuse()
		} else {
			bus.refuseFrom(source)
		}
	}
	c.Proxy(s).Refuse()
	c.cutOff = s
}

// proxyBus puts a proxy in front of the bus of each server, and waits until all use them.
func (c *Cluster) proxyBus() map[*Server]*Proxy {
	c.tb.Helper()
	proxies := make(map[*Server]*Proxy)
	for _, s := range c.servers {
		proxies[s] = NewProxy(c.tb, net.JoinHostPort(loopback, s.busPort))
		_, port := hostPort(proxies[s].Addr())
		c.do(s, "CONFIG", "SET", "cluster-announce-bus-port", port)
	}
	c.await("the bus uses the proxies", func() error {
		for _, s := range c.servers {
			nodes := s.Client().ClusterNodes(c.tb.Context()).Val()
			for other, p := range proxies {
				if _, port := hostPort(p.Addr()); other != s && !strings.Contains(nodes, c.addr(other)+"@"+port) {
					return fmt.Errorf("%s does not know the proxy of %s", s.Addr(), other.Addr())
				}
			}
		}
		return nil
	})
	return proxies
}
