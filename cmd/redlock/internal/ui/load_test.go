//go:build long || !race

package ui

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/conn"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestThousandElectionsCostNothingWithoutAViewerAndLittleWithOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		for i := range 1000 {
			_ = server.Set(fmt.Sprintf("{/e%d}:lease", i), "somebody")
		}
		client := bubble.NewLink(server).Client(t) // which buffers pipelines
		m, _ := redlock.NewSingle(client)
		defer m.Close()
		s, _ := newSurvey(Config{Manager: m, Nodes: []conn.Node{{Client: client}}})
		go s.run(t.Context())
		commandsIn := func(d time.Duration) int {
			before := server.CommandCount()
			time.Sleep(d)
			return server.CommandCount() - before
		}
		idle, leave := commandsIn(time.Minute), s.log.view()
		time.Sleep(750 * time.Millisecond) // between two reads
		if state, _, _ := s.log.read(nil); state == nil || len(state.Elections) == 0 {
			t.Error("the first rows are late")
		}
		for range 15 {
			if n := commandsIn(time.Second); n > 300 {
				t.Errorf("%d commands in a second", n)
			}
		}
		state, _, _ := s.log.read(nil)
		leave()
		time.Sleep(time.Second)
		if idle += commandsIn(time.Minute); idle != 0 || len(state.Elections) != 1000 {
			t.Errorf("%d commands without a viewer, and %d rows with one", idle, len(state.Elections))
		}
	})
}
