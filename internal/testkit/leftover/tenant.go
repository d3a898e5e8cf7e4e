package leftover

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"regexp"
	"runtime/pprof"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"
)

// Tenant stands for a process, in a test that runs many candidates in its own. It counts the goroutines that Run has started, and the
// sockets of the clients that it watches. It does not see connections to Sentinels. It is safe for concurrent use.
type Tenant struct {
	// KeepsSockets keeps the garbage collector from closing a socket that has leaked.
	KeepsSockets bool

	label   string
	mu      sync.Mutex
	sockets []dialledSocket
}

// dialledSocket is open for as long as the link at path leads to name.
type dialledSocket struct {
	path, name, server string
	kept               net.Conn
}

// NewTenant returns a Tenant that holds nothing.
func NewTenant() *Tenant { return &Tenant{label: rand.Text()} }

// Run calls start. The goroutines that it starts, and their descendants, belong to the Tenant.
func (t *Tenant) Run(start func()) {
	pprof.Do(context.Background(), pprof.Labels("tenant", t.label), func(context.Context) { start() })
}

// Watch counts the sockets that the client opens from now on.
func (t *Tenant) Watch(client redis.UniversalClient) {
	if cluster, ok := client.(*redis.ClusterClient); ok {
		cluster.OnNewNode(func(node *redis.Client) { t.Watch(node) })
		return
	}
	client.AddHook(onDial(t.add))
}

func (t *Tenant) add(conn net.Conn) {
	s := dialledSocket{server: conn.RemoteAddr().String()}
	if t.KeepsSockets {
		s.kept = conn
	}
	if encrypted, ok := conn.(*tls.Conn); ok {
		conn = encrypted.NetConn()
	}
	if raw, err := conn.(syscall.Conn).SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			s.path = fmt.Sprint("/proc/self/fd/", fd)
			s.name, _ = os.Readlink(s.path)
		})
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sockets = append(t.sockets, s)
}

// Usage counts each open socket as a connection, even if its server has closed it.
func (t *Tenant) Usage() Usage {
	u := Usage{Goroutines: goroutinesOf(t.label), Connections: make(map[string]int)}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range t.sockets {
		if name, err := os.Readlink(s.path); err == nil && name == s.name {
			u.Files++
			u.Connections[s.server]++
		}
	}
	return u
}

// onDial is a hook that gets each new connection.
type onDial func(net.Conn)

func (f onDial) DialHook(next redis.DialHook) redis.DialHook {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := next(ctx, network, addr)
		if err == nil {
			f(conn)
		}
		return conn, err
	}
}

func (onDial) ProcessHook(next redis.ProcessHook) redis.ProcessHook { return next }

func (onDial) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

// census is the last count of goroutines. Tenants share it for a second, because a profile of the whole process would disturb other tests.
var census struct {
	sync.Mutex
	takenAt time.Time
	byLabel map[string]int
}

var labelledStacks = regexp.MustCompile(`\n(\d+) @.*\n# labels: \{"tenant":"(\w+)"`)

func goroutinesOf(label string) int {
	census.Lock()
	defer census.Unlock()
	if time.Since(census.takenAt) >= time.Second {
		var profile strings.Builder
		_ = pprof.Lookup("goroutine").WriteTo(&profile, 1)
		census.takenAt, census.byLabel = time.Now(), make(map[string]int)
		for _, match := range labelledStacks.FindAllStringSubmatch(profile.String(), -1) {
			n, _ := strconv.Atoi(match[1])
			census.byLabel[match[2]] += n
		}
	}
	return census.byLabel[label]
}
