package redislog

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"
)

func TestOutageThatTheElectionReportsGetsOneLineAMinute(t *testing.T) {
	for reportsOutages, want := range map[bool]int{true: 2, false: 180} {
		synctest.Test(t, func(t *testing.T) {
			lines := 0
			SendTo(funcr.New(func(string, string) { lines++ }, funcr.Options{Verbosity: 10}), reportsOutages)
			for range 180 {
				redisLogger{}.Printf(t.Context(), "redis: connection pool: failed to dial after %d attempts", 5)
				time.Sleep(time.Second / 2)
			}
			if lines != want {
				t.Errorf("90s have given %d lines, want %d", lines, want)
			}
		})
	}
}
