// Package port gives servers in tests a TCP port that stays theirs, also before they listen and while they are down.
package port

import (
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
)

// The ports are below those that Linux and macOS give to outgoing connections and to listeners on port 0.
const lowest, highest, tries = 10_000, 32_767, 100

// Reserve returns a loopback address with a free port. No other call, in any process, returns it before release is called.
func Reserve() (addr string, release func(), err error) {
	for range tries {
		addr = net.JoinHostPort("127.0.0.1", strconv.Itoa(lowest+rand.IntN(highest-lowest+1)))
		if release, err = reserve(addr); err == nil {
			return addr, release, nil
		}
	}
	return "", nil, fmt.Errorf("no port is free: %w", err)
}

// reserve holds the UDP port of the same number: it leaves the TCP port to the server, and ends with the process.
func reserve(addr string) (release func(), err error) {
	hold, err := net.ListenPacket("udp", addr)
	if err != nil {
		return nil, err
	}
	release = func() { _ = hold.Close() }
	l, err := net.Listen("tcp", addr)
	if err != nil {
		release()
		return nil, err
	}
	_ = l.Close()
	return release, nil
}
