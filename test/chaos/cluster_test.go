//go:build chaos && linux

package chaos

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/leftover"
	"github.com/ndyakov/go-redlock/internal/testkit/process"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

const (
	numCandidates = 3
	patience      = 30 * time.Second // for what must happen once nothing is wrong any more
)

// cluster is an election: servers, candidates, and a proxy for each of these in front of each of those.
type cluster struct {
	folder string // for pictures

	t *testing.T
	setup
	servers    []*server
	candidates []*contender
	floor      floor
	history    *history
}

// setup is what does not change during a run.
type setup struct {
	nodes     int      // one: a single Redis that keeps its data; more: Redlock servers, which forget it
	replicas  replicas // what there is instead of nodes
	forgetful bool     // see order
	ttl       time.Duration
	kinds     []kind // of the candidates
	unguarded bool   // the candidates do without the RestartGuard
	library   string // of wallclock
}

// mixed returns the kinds of an election in which both take part.
func mixed(r *rand.Rand) (kinds []kind) {
	both, first := []kind{byElector, byLeaderElector}, r.IntN(2)
	for i := range numCandidates {
		kinds = append(kinds, both[(first+i)%2])
	}
	return kinds
}

// of returns the candidates of a kind.
func (s *setup) of(k kind) (numbers []int) {
	for i, is := range s.kinds {
		if is == k {
			numbers = append(numbers, i)
		}
	}
	return numbers
}

// server is a redis-server whose wall clock can be put off.
type server struct {
	*redistest.Server
	clock string // the file that says by how much, in µs
}

// contender is a candidate as the test sees it, over all its lives.
type contender struct {
	number   int
	proxies  []*redistest.Proxy // by server
	life     int
	connects bool // see order
	*process.Process
	begun chan struct{} // closed when this life begins
	log   *bytes.Buffer // of this life
}

// newCluster starts servers and candidates.
func newCluster(t *testing.T, has setup) *cluster {
	t.Helper()
	c := &cluster{t: t, setup: has, floor: floor(t.TempDir()), history: newHistory()}
	c.folder = t.TempDir()
	t.Cleanup(func() { c.keep(c.folder) })
	for i := range c.nodes {
		var options []redistest.Option
		if c.nodes == 1 {
			options = append(options, redistest.WithAOF())
		}
		s := newServer(t, c.library, options...)
		c.servers = append(c.servers, s)
		c.history.note("server %d has process ID %d", i, s.Pid())
	}
	for i := range numCandidates {
		cand := &contender{number: i}
		for _, s := range c.servers {
			cand.proxies = append(cand.proxies, redistest.NewProxy(t, s.Addr()))
		}
		c.candidates = append(c.candidates, cand)
		c.history.note("%s is elected by %s", cand.lane(), c.kinds[i])
		c.start(cand)
		t.Cleanup(func() { c.end(cand) })
	}
	return c
}

func newServer(t *testing.T, library string, options ...redistest.Option) *server {
	t.Helper()
	s := &server{clock: filepath.Join(t.TempDir(), "offset")}
	s.set(t, 0)
	s.Server = redistest.Start(t, append(options, redistest.WithEnv("LD_PRELOAD="+library, "WALLCLOCK_OFFSET="+s.clock))...)
	return s
}

// wallclock builds the library that, loaded into a server, puts a process's wall clock off.
func wallclock(t *testing.T) string {
	t.Helper()
	library := filepath.Join(t.TempDir(), "wallclock.so")
	if out, err := exec.Command("cc", "-shared", "-fPIC", "-o", library, "testdata/wallclock.c").CombinedOutput(); err != nil {
		t.Fatalf("cannot build wallclock.c: %v\n%s", err, out)
	}
	return library
}

// set puts the server's clock off by d.
func (s *server) set(t *testing.T, d time.Duration) {
	t.Helper()
	var offset [8]byte
	binary.NativeEndian.PutUint64(offset[:], uint64(d.Microseconds()))
	file, err := os.OpenFile(s.clock, os.O_CREATE|os.O_WRONLY, 0o600) // the same file: the server has mapped it
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = file.Close() }()
	if _, err := file.Write(offset[:]); err != nil {
		t.Fatal(err)
	}
}

// String returns what this life of the candidate is called.
func (cand *contender) String() string { return fmt.Sprintf("%d.%d", cand.number, cand.life) }

// lane is where the timeline has the candidate.
func (cand *contender) lane() string { return fmt.Sprint("candidate ", cand.number) }

// start begins another life of a candidate.
func (c *cluster) start(cand *contender) {
	c.t.Helper()
	cand.life++
	o := order{
		Name:  cand.String(),
		Kind:  c.kinds[cand.number],
		TTL:   c.ttl,
		Guard: c.nodes > 1 && !c.unguarded, // a single Redis keeps its data
		Floor: c.floor,

		Connects:  cand.number != 0,
		Forgetful: c.forgetful,
	}
	switch d := c.replicas.(type) {
	case *redistest.Cluster:
		o.Cluster, o.Addrs = true, d.Addrs()
	case *redistest.Sentinel:
		o.Primary, o.Addrs = d.Name(), d.Addrs()
	}
	for _, p := range cand.proxies {
		o.Addrs = append(o.Addrs, p.Addr())
	}
	c.launch(cand, o)
}

// launch starts the process of a candidate.
func (c *cluster) launch(cand *contender, o order) {
	c.t.Helper()
	line, err := json.Marshal(o)
	if err != nil {
		c.t.Fatal(err)
	}
	cand.begun, cand.log, cand.connects = make(chan struct{}), new(bytes.Buffer), o.Connects
	cmd := process.Self(orderVariable + "=" + string(line))
	cmd.Stdout, cmd.Stderr = c.history.reader(cand.number, o.Name, cand.begun), cand.log
	if cand.Process, err = process.Start(cmd); err != nil {
		c.t.Fatal(err)
	}
}

// end ends a life of a candidate by force, and looks at what it wrote.
func (c *cluster) end(cand *contender) {
	cand.Kill()
	log := cand.log.String()
	if strings.Contains(log, "DATA RACE") || strings.Contains(log, "panic:") {
		c.t.Errorf("candidate %s wrote:\n%s", cand, log)
	}
}

// awaitBegin waits until the process of a candidate has started.
func (c *cluster) awaitBegin(cand *contender) {
	c.t.Helper()
	select {
	case <-cand.begun:
	case <-cand.Exited():
	case <-time.After(patience):
		c.t.Errorf("candidate %s does not begin within %v", cand, patience)
	}
}

// terminate asks the process of a candidate to end, once it has started.
func (c *cluster) terminate(cand *contender) {
	c.t.Helper()
	c.awaitBegin(cand)
	if err := cand.Signal(syscall.SIGTERM); err != nil {
		c.t.Errorf("candidate %s has ended by itself: %v", cand, err)
	}
}

// finish terminates the process of a candidate, and reports whether it has ended.
func (c *cluster) finish(cand *contender) bool {
	c.t.Helper()
	c.terminate(cand)
	if !cand.ExitsWithin(patience) {
		c.t.Errorf("candidate %s does not end within %v", cand, patience)
		return false
	}
	if err := cand.Err(); err != nil {
		c.t.Errorf("candidate %s: %v; it wrote:\n%s", cand, err, cand.log)
	}
	return true
}

// leader is who led last.
func (c *cluster) leader() *contender { return c.candidates[c.history.last()] }

// try fails the test if something cannot be done to a candidate.
func (c *cluster) try(cand *contender, do func() error) {
	c.t.Helper()
	if err := do(); err != nil {
		c.t.Errorf("candidate %s: %v", cand, err)
	}
}

// awaitLeader expects somebody to lead from now on.
func (c *cluster) awaitLeader() {
	c.t.Helper()
	healed := now()
	if !wait.Until(patience, func() bool { return c.history.led(healed) }) {
		c.t.Errorf("nobody has led for %v since nothing is wrong any more", patience)
		return
	}
	c.history.note("somebody leads, %.3fs after nothing is wrong any more", float64(now()-healed)/1e9)
}

// awaitEnd stops the candidates one after the other, the leader first, so that every run ends with a handover, and with some looks
// of a leader. First it checks what the faults have left behind.
func (c *cluster) awaitEnd() {
	c.t.Helper()
	c.checkLeftovers(c.candidates, time.Now(), leftover.OneElection)
	order, leader := slices.Clone(c.candidates), c.history.last()
	order[0], order[leader] = order[leader], order[0]
	for i, cand := range order {
		if !c.finish(cand) {
			return
		}
		if i < len(c.candidates)-1 {
			c.awaitLeader()
		}
		if i == len(c.candidates)-2 { // a busy machine gives candidates little time to look
			wait.Until(patience, func() bool { return c.looks() >= enoughLooks })
		}
	}
}

// enoughLooks is how often leaders must have looked for a history to say something.
const enoughLooks = 50

// looks returns how often leaders have looked whether they lead.
func (c *cluster) looks() int {
	return c.history.count(leads, append(c.of(byElector), c.of(byLeaderElector)...)...)
}
