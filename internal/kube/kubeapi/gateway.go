package kubeapi

import (
	"maps"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"
	"weak"
)

// A gateway such as Rancher serves several clusters under one host, each with its own path. client-go gives them all one connection, so
// a cluster that fails must not close it while another cluster uses it.

// recentUse is how long a cluster without a watch counts as used after its last answer.
const recentUse = time.Minute

// address is where a Monitor finds its cluster. The pointer is weak, because nobody closes a Monitor.
type address struct {
	monitor    weak.Pointer[Monitor]
	host, path string
}

// addresses has those of all Monitors of this process.
var addresses = struct {
	sync.Mutex
	all map[address]struct{}
}{all: make(map[address]struct{})}

// RecordAddress tells m the address of its server.
func (m *Monitor) RecordAddress(server *url.URL) {
	addresses.Lock()
	defer addresses.Unlock()
	maps.DeleteFunc(addresses.all, func(a address, _ struct{}) bool { return a.monitor.Value() == nil })
	addresses.all[address{weak.Make(m), server.Host, strings.Trim(server.Path, "/")}] = struct{}{}
}

// sharesHost reports whether this process uses another cluster at the host of m. The caller must not hold m.mu.
func (m *Monitor) sharesHost() bool {
	addresses.Lock()
	all := slices.Collect(maps.Keys(addresses.all))
	addresses.Unlock()
	for _, own := range all {
		isNeighbour := func(other address) bool { return other.host == own.host && other.path != own.path && other.isUsed() }
		if own.monitor.Value() == m && slices.ContainsFunc(all, isNeighbour) {
			return true
		}
	}
	return false
}

func (a address) isUsed() bool {
	m := a.monitor.Value()
	if m == nil {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.watches) > 0 || time.Since(m.history.answeredAt) < recentUse
}
