package report

import (
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"strings"
)

// Environment is the environment of a report.
type Environment struct {
	Machine  string
	CPUs     int
	Versions []Version // of what was compared
}

// Version is the version of a program or a module.
type Version struct{ Name, Version string }

// compared are the modules whose versions matter.
var compared = []string{
	"github.com/redis/go-redis/v9", "github.com/go-redsync/redsync/v4", "github.com/bsm/redislock", "github.com/redis/rueidis",
}

// load returns the machine's load average of the last minute, on Linux.
func load() string {
	text, err := os.ReadFile("/proc/loadavg")
	if err != nil {
		return "unknown"
	}
	minute, _, _ := strings.Cut(string(text), " ")
	return minute
}

// Look returns the environment of this process.
func Look() Environment {
	e := Environment{
		Machine: strings.Join([]string{runtime.GOOS, runtime.GOARCH, processor()}, ", "),
		CPUs:    runtime.GOMAXPROCS(0),
		Versions: []Version{
			{"Go", strings.TrimPrefix(runtime.Version(), "go")}, {"redis-server", redisVersion()},
		},
	}
	if build, ok := debug.ReadBuildInfo(); ok {
		for _, path := range compared {
			for _, module := range build.Deps {
				if module.Path == path {
					e.Versions = append(e.Versions, Version{path, module.Version})
				}
			}
		}
	}
	return e
}

// processor returns the processor's name, on Linux.
func processor() string {
	text, _ := os.ReadFile("/proc/cpuinfo")
	for line := range strings.Lines(string(text)) {
		if name, value, _ := strings.Cut(line, ":"); strings.TrimSpace(name) == "model name" {
			return strings.TrimSpace(value)
		}
	}
	return "an unknown processor"
}

func redisVersion() string {
	out, _ := exec.Command("redis-server", "--version").Output()
	for word := range strings.FieldsSeq(string(out)) {
		if version, found := strings.CutPrefix(word, "v="); found {
			return version
		}
	}
	return "unknown"
}
