package leftover

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// OfProcess returns the files and connections of a process. Only the process itself can count its goroutines.
func OfProcess(pid int) Usage {
	descriptors, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
	u := Usage{Files: len(descriptors), Connections: make(map[string]int)}
	if u.Files == 0 {
		return u
	}
	servers := establishedSockets()
	for _, path := range descriptors {
		if name, _ := os.Readlink(path); servers[name] != "" {
			u.Connections[servers[name]]++
		}
	}
	return u
}

// establishedSockets returns the remote port of each TCP connection over IPv4, by the name of its socket. See proc_net(5).
func establishedSockets() map[string]string {
	const remote, state, inode, established = 2, 3, 9, "01"
	table, _ := os.ReadFile("/proc/net/tcp")
	servers := make(map[string]string)
	for line := range strings.Lines(string(table)) {
		if fields := strings.Fields(line); len(fields) > inode && fields[state] == established {
			_, hex, _ := strings.Cut(fields[remote], ":")
			port, _ := strconv.ParseUint(hex, 16, 16)
			servers["socket:["+fields[inode]+"]"] = fmt.Sprint(":", port)
		}
	}
	return servers
}
