package main

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	_ "time/tzdata"

	"github.com/robfig/cron/v3"

	"github.com/ndyakov/go-redlock/cronjob"
	"github.com/ndyakov/go-redlock/electiontest"
)

// docs/cron.md says so. Virtual time begins on 1 January 2000, and Berlin changed its clocks on the last Sundays of these months.
func TestHourThatIsSkippedHasNoTickAndOneThatRepeatsHasTwo(t *testing.T) {
	berlin, _ := time.LoadLocation("Europe/Berlin")
	schedule, _ := cron.ParseStandard("30 2 26,29 3,10 *")
	var ticks []string
	synctest.Test(t, func(t *testing.T) {
		s, err := cronjob.New(cronjob.Config{Manager: electiontest.New(t).Manager}, cronjob.Job{
			Name: "job", Schedule: schedule, TimeZone: berlin,
			Run: func(_ context.Context, tick time.Time, _ uint64) error {
				ticks = append(ticks, tick.Format("Jan 2 MST"))
				return nil
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 305*24*time.Hour)
		defer cancel()
		_ = s.Run(ctx)
	})
	if got := strings.Join(ticks, ", "); got != "Mar 29 CEST, Oct 26 CEST, Oct 29 CEST, Oct 29 CET" {
		t.Error(got)
	}
}
