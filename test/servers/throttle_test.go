//go:build servers

package servers

import (
	"context"
	"crypto/sha256"
	"fmt"
	"log"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/internal/testkit/process"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

// busyVariable has the address of Redis for runBusyProcess.
const busyVariable = "SERVERS_BUSY_PROCESS"

func busyElection(k kind) string { return "busy-" + string(k) }

// runBusyProcess is a program with a candidate of each kind, whose work keeps 20 goroutines busy. It prints the kind and the epoch
// at each change, until it is killed.
func runBusyProcess(address string) {
	runtime.GOMAXPROCS(2) // what Go chooses under a CPU limit
	conn, err := connect.To(address)
	if err != nil {
		log.Fatal(err)
	}
	var candidates []*candidate
	for _, k := range inProcess {
		x := &contest{kind: k, name: busyElection(k), durations: defaults, judge: judge{glances: true}}
		c := &candidate{name: "busy", contest: x, manager: conn.Manager, log: new(logLines)}
		candidates = append(candidates, c)
		go func() { log.Fatal(c.run(context.Background())) }()
	}
	keepBusy := sync.OnceFunc(func() {
		for range 20 {
			go spin()
		}
	})
	for printed := make(map[kind]uint64); ; time.Sleep(glanceInterval) {
		for _, c := range candidates {
			if k, epoch := c.contest.kind, c.epoch(); epoch != printed[k] {
				printed[k] = epoch
				fmt.Println(k, epoch)
			}
		}
		if len(printed) == len(candidates) {
			keepBusy()
		}
	}
}

func spin() {
	var sum [sha256.Size]byte
	for {
		sum = sha256.Sum256(sum[:])
	}
}

// startBusyProcess starts runBusyProcess, and shows its candidates to the judges.
func startBusyProcess(t *testing.T, address string, f field) *process.Process {
	epochs := make(map[kind]*atomic.Uint64)
	for _, x := range f {
		epochs[x.kind] = new(atomic.Uint64)
		leads := epochs[x.kind].Load
		c := &candidate{name: "busy", contest: x, log: new(logLines)}
		c.leads.Store(&leads)
		x.add(c)
	}
	cmd := process.Self(busyVariable + "=" + address)
	cmd.Stdout = process.Lines(func(line string) {
		var k kind
		var epoch uint64
		if _, err := fmt.Sscan(line, &k, &epoch); err != nil || epochs[k] == nil {
			t.Errorf("the busy process prints %q", line)
			return
		}
		epochs[k].Store(epoch)
	})
	return process.StartLogged(t, "the busy process", cmd).Process
}

func TestSlowProcessKeepsItsTerm(t *testing.T) {
	t.Parallel()
	address := redistest.Start(t).Addr()
	var f field
	for _, k := range inProcess {
		f = append(f, newConnected(t, at(address), k, busyElection(k), defaults, redlock.Config{}))
	}
	p := startBusyProcess(t, address, f)
	f.awaitTerm(1, time.Now(), startWithin)
	f.join("second")
	failed := time.Now()
	limited, cancel := context.WithTimeout(t.Context(), 40*time.Second)
	defer cancel()
	if err := p.Throttle(limited, 20*time.Millisecond, 100*time.Millisecond); err != nil || p.HasExited() {
		t.Fatalf("the busy process has ended, or cannot be throttled: %v", err)
	}
	for _, x := range f {
		x.wantUnbroken(failed)
		x.record(x.row(failed, failed), -1)
	}
}
