package cronjob

import (
	"context"
	"encoding/json"
	"errors"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

// Whatever Redis has, a replica can store its plan, and soon has nothing more to do.
func FuzzJobComesToRestAfterAnyRecord(f *testing.F) {
	const schedule = `"through":"2027-01-01T09:00:00Z","next":"2027-01-01T10:00:00Z","scheduledAt":"2026-12-01T00:00:00Z"`
	for _, record := range []string{
		"db-1", "{}", "{" + schedule + "}",
		`{"tick":"2027-01-01T09:00:00Z","fence":3,"attempt":2,"retried":0,"start":"2027-01-01T09:00:01+00:00","outcome":"running",` + schedule + "}",
		`{"tick":"2027-01-01T09:00:00Z","attempt":2,"retried":1,"outcome":"failed","retryAt":"2027-01-01T09:01:00Z","offset":5,` + schedule + "}",
		`{"tick":"2027-01-01T09:00:00Z","attempt":1,"retried":-2,"outcome":"running",` + schedule + "}",
		`{"lastSuccess":"2027-01-01T09:00:00+24:00"}`,
		`{"forgotten":{"at":"2027-01-01T09:00:00Z"},"waiting":"2027-01-01T08:00:00Z","suspend":true}`,
	} {
		f.Add(record, "{}")
		f.Add(record, `{"suspension":{"on":true,"changedAt":"2027-01-01T09:30:00+24:00"}}`)
		f.Add(record, `{"suspension":{"on":true,"changedAt":"2027-01-01T09:30:00Z"},"triggeredAt":"2027-01-01T09:40:00Z"}`)
	}
	now := time.Date(2027, time.January, 1, 9, 50, 0, 0, time.UTC)
	job := Job{Name: "job", Schedule: Every(time.Hour), Retries: 2, Run: func(context.Context, time.Time, uint64) error { return nil }}
	must.Succeed(f, job.complete())
	own := newVersion(job, "/job", "a", now.Add(-time.Minute))

	f.Fuzz(func(t *testing.T, stored, requests string) {
		known := facts{versions: []version{own}, identity: "a", leaseDuration: 30 * time.Second, epoch: 100}
		known.observeControl(runs.ParseControl(requests))
		const mostWrites = 10
		for range mostWrites {
			known.adopt(runs.Parse(stored, 0), now)
			p := decide(known, now)
			if !p.mustStore {
				return
			}
			if p.mustRun {
				p.record = job.finish(p.record, errors.New("it has failed"), now)
			}
			written, err := json.Marshal(p.record)
			must.Succeed(t, err)
			stored = string(written)
		}
		t.Errorf("after %d writes, the job still changes its record: %s", mostWrites, stored)
	})
}
