package health

import (
	"time"

	"github.com/ndyakov/go-redlock/internal/outage"
)

// stateLog logs when a check begins to fail or to pass, but less often while it flaps.
type stateLog struct {
	cfg     *Config
	flaps   outage.Flaps
	last    error // The last result.
	failure error // The last result that was not nil.
}

func (l *stateLog) record(err error) {
	if l.last = err; err != nil {
		l.failure = err
	}
	if l.flaps.Record(err != nil, time.Now()) {
		l.flush()
	}
}

// flush logs the current state, unless the last line has told everything.
func (l *stateLog) flush() {
	if !l.flaps.HasNews() {
		return
	}
	switch outages := l.flaps.Take(time.Now()); {
	case l.last != nil:
		l.cfg.Logger.Error(l.last, l.cfg.Fails, "outages", outages)
	case outages > 0:
		l.cfg.Logger.Info(l.cfg.Recovers, "outages", outages, "lastError", l.failure.Error())
	default:
		l.cfg.Logger.Info(l.cfg.Recovers)
	}
}
