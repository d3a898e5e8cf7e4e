//go:build compat

package compat

import (
	"testing"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// An update and its rollback.
func TestOldAndNewMembersShareShards(t *testing.T) {
	forEachRelease(t, func(t *testing.T, release version) {
		j := newJournal(t, "redis://"+redistest.Start(t).Addr())
		leaveOld := j.join(release, "shards", "old")
		j.awaitLeading(map[string]int{"old": 8})
		leaveNew := j.join(present, "shards", "new")
		j.awaitLeading(map[string]int{"old": 4, "new": 4})
		leaveOld()
		j.awaitLeading(map[string]int{"new": 8})
		j.join(release, "shards", "again")
		j.awaitLeading(map[string]int{"new": 4, "again": 4})
		leaveNew()
		j.awaitLeading(map[string]int{"again": 8})
	})
}

// jobPackages returns the packages of a release that run jobs.
func jobPackages(release version) []string {
	if release.has("cronjob") {
		return []string{"integrations/cron", "cronjob"}
	}
	return []string{"integrations/cron"}
}

// An update and its rollback. Each version runs the job alone for a time, so each must continue the tokens of the other.
func TestOldAndNewProcessesShareAJob(t *testing.T) {
	forEachRelease(t, func(t *testing.T, release version) {
		for _, pkg := range jobPackages(release) {
			t.Run(pkg, func(t *testing.T) {
				t.Parallel()
				j := newJournal(t, "redis://"+redistest.Start(t).Addr())
				leave := j.join(release, pkg, "old")
				j.awaitRuns(2)
				for _, next := range []version{present, release} {
					leaveNext := j.join(next, pkg, next.String())
					j.awaitRuns(4)
					leave()
					j.awaitRuns(2)
					leave = leaveNext
				}
				leave()
				j.replay()
			})
		}
	})
}
