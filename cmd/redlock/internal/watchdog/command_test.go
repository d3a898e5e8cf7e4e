//go:build linux || darwin

package watchdog

import (
	"encoding/json"
	"net"
	"os"
	"os/exec"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// pausedOnce is the connection of a process that is paused just before its first write.
type pausedOnce struct {
	net.Conn
	pause sync.Once
}

func (c *pausedOnce) Write(p []byte) (int, error) {
	c.pause.Do(func() { time.Sleep(2 * tick) })
	return c.Conn.Write(p)
}

func TestOrderArrivesAfterAPauseOfItsSender(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ours, theirs := net.Pipe()
		c := &Command{conn: &pausedOnce{Conn: ours}, cmd: &exec.Cmd{Process: new(os.Process)}} // no process that it could kill
		go func() {
			defer ours.Close()
			c.Stop()
		}()
		var got order
		if err := json.NewDecoder(theirs).Decode(&got); err != nil || !got.Stop {
			t.Errorf("the watchdog gets %+v, %v", got, err)
		}
	})
}
