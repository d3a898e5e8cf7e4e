package scenario

import (
	"fmt"
	"time"

	"github.com/ndyakov/go-redlock/hack/bench/contender"
	"github.com/ndyakov/go-redlock/hack/bench/measure"
	"github.com/ndyakov/go-redlock/hack/bench/report"
)

func cronScenarios() (all []*Scenario) {
	for _, jobs := range []int{1000, 10_000} {
		patience := 4*time.Second + time.Duration(jobs)*time.Millisecond
		cpu := report.Column{Head: "CPU", Key: "cpu", How: report.Median, Unit: report.Time}
		idle := report.Column{Head: "idle commands", Key: "idle commands", How: report.Worst, Unit: report.Count}
		all = append(all, &Scenario{
			Name: fmt.Sprint("cron-", jobs), Contenders: []string{contender.Ours}, FullRounds: 3,
			Task: func(Size) measure.Task {
				return measure.Task{Kind: "cron", Count: jobs, Patience: patience, Idle: 2 * time.Second}
			},
			Columns: []report.Column{{Head: "all started after", Key: "all started", How: report.Median, Unit: report.Time}, cpu, idle},
		}, &Scenario{
			Name: fmt.Sprint("cron-set-", jobs), Contenders: []string{contender.Ours}, FullRounds: 3,
			Task: func(Size) measure.Task {
				return measure.Task{Kind: "cron-set", Count: jobs, Repeat: 20, Patience: patience, Idle: 2 * time.Second}
			},
			Columns: []report.Column{
				cpu, idle,
				{Head: "slowest trigger", Key: "trigger", How: report.Worst, Unit: report.Time},
				{Head: "memory", Key: "memory", How: report.Median, Unit: report.Bytes},
				{Head: "peak memory", Key: "peak memory", How: report.Median, Unit: report.Bytes},
			},
		})
	}
	return all
}
