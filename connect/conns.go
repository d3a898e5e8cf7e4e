package connect

import (
	"net"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/ndyakov/go-redlock/internal/wire"
)

// connections groups the connections of one client by the server that they have reached. It is safe for concurrent use.
//
// go-redis does not say to which connection a login belongs. So a login counts for all connections dialled since the previous login. If
// those connections have reached different servers, the next login reveals the difference and makes all of them stale.
type connections struct {
	mu sync.Mutex
	// server is the latest server that has reported an ID.
	server    wire.Server
	lastLogin time.Time

	// dialled has the connections made since the last login. The connections in current lead to server, and those in stale lead to an
	// earlier server. Each list may contain closed connections.
	dialled []net.Conn
	current []net.Conn
	stale   []net.Conn
}

func (c *connections) add(conn net.Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dialled = append(slices.DeleteFunc(c.dialled, isClosed), conn)
}

// recordLogin records a login of the client at a server. It reports whether connections to another server are open.
func (c *connections) recordLogin(server wire.Server) (hasStale bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.switchTo(server)
	c.current = append(slices.DeleteFunc(c.current, isClosed), c.dialled...)
	c.dialled, c.lastLogin = nil, time.Now()
	return len(c.stale) > 0
}

// takeStale returns the open connections to other servers than primary, and forgets them.
func (c *connections) takeStale(primary wire.Server) (stale []net.Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.switchTo(primary)
	stale, c.stale = c.stale, nil
	return stale
}

// switchTo makes server the current server, unless it has no ID. The caller holds c.mu.
func (c *connections) switchTo(server wire.Server) {
	if server.HasID() {
		if c.server.HasID() && c.server.RunID != server.RunID {
			c.stale, c.current = append(c.stale, c.current...), nil
		}
		c.server = server
	}
	c.stale = slices.DeleteFunc(c.stale, isClosed)
}

// hasID reports whether any server has reported its ID.
func (c *connections) hasID() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.server.HasID()
}

func (c *connections) loggedInAt() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.lastLogin
}

// open returns all connections that are not closed.
func (c *connections) open() []net.Conn {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Concat(c.dialled, c.current, c.stale), isClosed)
}

func isClosed(conn net.Conn) bool {
	raw, err := conn.(syscall.Conn).SyscallConn()
	return err != nil || raw.Control(func(uintptr) {}) != nil
}
