package health

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"
)

// A script has a letter for each check of 2s: it passes (p) or fails (f).
func TestLogNamesEachSingleOutageAndSumsUpFlaps(t *testing.T) {
	quiet := strings.Repeat("p", 35)
	for name, c := range map[string]struct {
		script string
		want   []string
	}{
		"two outages": {"pffp" + quiet + "fp", []string{"2s down 1", "6s up", "1m18s down 1", "1m20s up"}},
		"flaps that end well": {
			strings.Repeat("fp", 40) + quiet, []string{"0s down 1", "2s up", "1m2s up 15", "2m2s up 15", "3m2s up 9"}},
		"flaps that end badly": {"fpfp" + strings.Repeat("f", 70), []string{"0s down 1", "2s up", "18s down 2"}},
		"a blip, and then a long outage": {
			"fppppp" + strings.Repeat("f", 10) + quiet, []string{"0s down 1", "2s up", "22s down 1", "32s up"}},
		"flaps that end a logged outage": {
			"fpfpffffffpfp" + quiet, []string{"0s down 1", "2s up", "18s down 2", "34s up 1"}},
		"a blip every 16s": {
			strings.Repeat("fppppppp", 8), []string{"0s down 1", "2s up", "1m2s up 3", "2m2s up 4"}},
		"flaps until the stop": {"fpfpf", []string{"0s down 1", "2s up", "9s down 2"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const period = 2 * time.Second
				var got []string
				began := time.Now()
				logger := funcr.New(func(_, line string) {
					_, state, _ := strings.Cut(line, `"msg"="`)
					state, _, _ = strings.Cut(state, `"`)
					_, outages, _ := strings.Cut(line, `"outages"=`)
					outages, _, _ = strings.Cut(outages, " ")
					got = append(got, strings.TrimSpace(fmt.Sprintln(time.Since(began), state, outages)))
				}, funcr.Options{})
				stop := New(Config{Period: period, Logger: logger, Fails: "down", Recovers: "up", Check: func(context.Context) error {
					if c.script[time.Since(began)/period] == 'f' {
						return errDown
					}
					return nil
				}}).Start(t.Context())
				time.Sleep(time.Duration(len(c.script))*period - time.Second)
				if stop(); !slices.Equal(got, c.want) {
					t.Errorf("the log has %q, want %q", got, c.want)
				}
			})
		})
	}
}
