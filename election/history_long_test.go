//go:build long || !race

package election

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestHistoryIsBoundedAndCanBeTurnedOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, client := bubble.Redis(t)
		const days = 24 * time.Hour
		for _, c := range []struct {
			off         bool
			after       time.Duration
			terms, want int
		}{{true, 0, 1, 0}, {false, 0, 102, 100}, {false, 20 * days, 1, 100}, {false, 20 * days, 1, 2}, {true, 31 * days, 1, 0}} {
			time.Sleep(c.after)
			m, _ := redlock.NewSingle(client(), redlock.Config{NoHistory: c.off})
			for range c.terms {
				if err := Lead(t.Context(), Config{Manager: m, Name: "x"}, func(context.Context) error { return nil }); err != nil {
					t.Fatal(err)
				}
			}
			_ = m.Close()
			if list, _ := server.List("{/x}:history"); len(list) != c.want {
				t.Errorf("%+v: %d entries", c, len(list))
			}
		}
	})
}
