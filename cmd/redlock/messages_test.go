package main

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/cronjob"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

func TestWatchOfAJobSpeaksOfRuns(t *testing.T) {
	t.Parallel()
	j := newGoJob(t)
	j.schedule(cronjob.Job{Schedule: hourly})
	texts, _ := background(t, j.args("watch")...)
	objects, _ := background(t, j.args("watch", "-o", "json")...)
	want := func(pattern, identity, reason string) {
		t.Helper()
		if !texts.Scan() || !objects.Scan() {
			t.Fatal("it has ended")
		}
		var c change
		must.Succeed(t, json.Unmarshal(objects.Bytes(), &c))
		if isRunning := identity != ""; c.Identity != identity || string(c.Reason) != reason || (c.Epoch > 0 && c.Since != nil) != isRunning {
			t.Errorf("want the identity %q and the reason %q: %s", identity, reason, objects.Text())
		}
		awaitMatch(t, `^`+dateTime+`  `+pattern+`$`, texts.Text)
	}
	want(`not running`, "", "")
	j.want("trigger", `^job is triggered\n$`)
	want(`running on web-1, epoch \d+`, "web-1", "")
	j.results <- errors.New("no\ndatabase")
	want(`not running \(last run on web-1: failed: no database\)`, "", "failed")
	j.want("trigger", `^job is triggered\n$`)
	want(`running on web-1, epoch \d+`, "web-1", "")
	j.want("stop", `told to stop`)
	want(`not running \(last run on web-1: cancelled\)`, "", "cancelled")
}

func TestWatchShowsTheEndOfARunWhoseLeaseStays(t *testing.T) {
	t.Parallel()
	j := newGoJob(t)
	turn := j.enterAsModule()
	lines, _ := background(t, j.args("watch")...)
	if lines.Scan(); !strings.Contains(lines.Text(), "  running on ") {
		t.Errorf("at first: %s", lines.Text())
	}
	must.Succeed(t, turn.Finish(t.Context(), nil))
	lines.Scan()
	if isHeld := j.server.Client().Exists(t.Context(), "{/job}:lease").Val() == 1; !isHeld || !strings.HasSuffix(lines.Text(), ": succeeded)") {
		t.Errorf("the lease is held: %t, and then: %s", isHeld, lines.Text())
	}
}

func TestHistoryOfAMistypedNameSaysThatItIsUnknown(t *testing.T) {
	t.Parallel()
	j := newGoJob(t)
	const note = "No election or job \"job\" is known in the namespace \"\": redlock status -A lists all.\n"
	if code, stdout, stderr := runLine(t, j.args("history")...); code != 0 || stdout != note || stderr != "" {
		t.Errorf("exit code %d: %q, %q", code, stdout, stderr)
	}
	if code, stdout, stderr := runLine(t, j.args("history", "-o", "json")...); code != 0 || stdout != "[]\n" || stderr != note {
		t.Errorf("in JSON, exit code %d: %q, %q", code, stdout, stderr)
	}
}

func TestErrorOfSeveralLinesIsOneRow(t *testing.T) {
	t.Parallel()
	j := newGoJob(t)
	j.schedule(cronjob.Job{Schedule: hourly})
	const text = "no database:\r\n\tdb-1\tis down\nsee \x1b[2J\r!\n"
	j.runOnce(errors.New(text))
	j.await("status", jobsHeader+`job .* failed: no database: db-1 is down see \x{fffd}\[2J\x{fffd}!\n$`)
	var s struct {
		LastRun struct{ Error, Result string }
	}
	must.Succeed(t, json.Unmarshal([]byte(succeed(t, j.args("status", "-o", "json")...)), &s))
	if s.LastRun.Error != text || s.LastRun.Result != "failed: "+text {
		t.Errorf("JSON has %q", s.LastRun)
	}
}

func TestTimeoutOfAJobIsNamed(t *testing.T) {
	t.Parallel()
	j := newGoJob(t)
	j.schedule(cronjob.Job{Schedule: hourly, Timeout: 50 * time.Millisecond})
	j.want("trigger", `^job is triggered\n$`)
	j.await("status", jobsHeader+`job .* failed: the run has reached its Timeout of 50ms\n$`)
}

func TestUnknownCommandDoesNotSuggestItsOpposite(t *testing.T) {
	t.Parallel()
	for command, want := range map[string]string{
		"unsuspend": "Did you mean this? resume (see",
		"untrigger": `for "redlock" (see`,
		"supsend":   "Did you mean this? suspend (see",
	} {
		if code, _, stderr := runLine(t, command, "job"); code != exit.Usage || !strings.Contains(stderr, want) {
			t.Errorf("%s: exit code %d: %s", command, code, stderr)
		}
	}
}
