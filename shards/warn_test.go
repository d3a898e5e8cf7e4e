package shards

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"

	"github.com/ndyakov/go-redlock/internal/testkit/defaultlog"
)

func TestMemberWithoutALoggerWarnsOfARefusalOnceAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, g := defaultlog.Record(t), newGroup(t, 4)
		g.server.RequireAuth("right")
		g.join("a")
		time.Sleep(time.Second)
		log.Want(1, "Redis refuses")
		time.Sleep(90 * time.Second)
		log.Want(2, "")
	})
}

func TestMemberWithoutALoggerWarnsIfOnlyItsElectionsFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := defaultlog.Record(t)
		newGroup(t, 4).join("a", func(c *Config) {
			c.FenceFloor = func(context.Context, int) (uint64, error) { return 0, errors.New("no database") }
		})
		time.Sleep(2 * leaseDuration)
		log.Want(1, "Config.FenceFloor fails")
	})
}

func TestMemberWithoutALoggerWarnsOfAnOutageAndOfEpochsThatWentBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, g := defaultlog.Record(t), newGroup(t, 4)
		first := g.join("first")
		time.Sleep(2 * retryPeriod)
		old := g.join("old")
		time.Sleep(2 * retryPeriod)
		first.leave()
		time.Sleep(2 * retryPeriod)
		old.link.Cut()
		time.Sleep(leaseDuration - time.Second)
		log.Want(0, "")
		time.Sleep(2 * retryPeriod)
		log.Want(1, "Redis is unavailable")

		g.server.FlushAll()
		newGroupOn(t, g.server, 4).join("newcomer")
		time.Sleep(2 * retryPeriod)
		old.link.Mend()
		time.Sleep(4 * retryPeriod)
		log.Want(1, "The epoch went back")
	})
}

func TestElectionsOfAMemberWithALoggerDoNotWarn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, g := defaultlog.Record(t), newGroup(t, 4)
		a := g.join("a", func(c *Config) { c.Logger = logr.FromSlogHandler(slog.Default().Handler()) })
		time.Sleep(2 * retryPeriod)
		a.link.Cut()
		time.Sleep(3 * leaseDuration)
		log.Want(1, "Announcement failed")
		log.Want(0, "level=WARN")
	})
}

func TestOnRevokedThatHangsIsReportedOnceAndFailsTheCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, g := defaultlog.Record(t), newGroup(t, 4)
		a := g.join("a", func(c *Config) {
			c.StopTimeout, c.OnRevoked = leaseDuration, func(int) { <-t.Context().Done() }
		})
		time.Sleep(2 * retryPeriod)
		g.join("b")
		time.Sleep(2 * leaseDuration)
		if a.Check(nil) == nil {
			t.Error("the check passes")
		}
		log.Want(1, "let OnRevoked return at once")
		log.Want(1, "")
	})
}
