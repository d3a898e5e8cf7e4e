package cronjob

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

// reportUnknownZone logs once that a job runs in UTC although TZ names another zone. Go falls back to UTC in silence. The job is not
// refused, because a run at the wrong hour does less harm than a program that no longer starts.
func (s *Scheduler) reportUnknownZone(j Job) {
	if _, isInterval := j.Schedule.(Every); isInterval || j.TimeZone != time.Local {
		return
	}
	s.checkZone.Do(func() {
		if err := checkLocalZone(os.Getenv("TZ"), time.Local); err != nil {
			s.cfg.Logger.Error(err, "The local time zone is not found: jobs without a TimeZone run in UTC")
		}
	})
}

// namesOfUTC are the usual values of TZ that mean UTC, so the fallback to UTC is correct for them.
var namesOfUTC = []string{"", "UTC", "UTC0", "Etc/UTC", "GMT", "GMT0", "Etc/GMT"}

// checkLocalZone returns an error if local is the fallback for a value of TZ that Go could not load.
func checkLocalZone(tz string, local *time.Location) error {
	isFallback := local != time.UTC && local.String() == "UTC" // A program may set time.Local to time.UTC on purpose.
	if !isFallback || slices.Contains(namesOfUTC, strings.TrimPrefix(tz, ":")) {
		return nil
	}
	return invalid("TZ", strconv.Quote(tz), `check the name, and add tzdata to the image or import _ "time/tzdata"`)
}
