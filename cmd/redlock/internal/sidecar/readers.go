package sidecar

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/web"
)

// role says what a reader of the events is to this sidecar.
type role int

const (
	remote   role = iota // The reader is on another machine.
	observer             // The reader asks for ?reader=observer.
	tool                 // The reader names no role, and uses one of toolAgents, as a person or a shell script does.
	library              // The reader names no role, and uses any other client.
	program              // The reader asks for ?reader=program.
)

// mayWork reports whether the release of the lease waits for such a reader. In doubt it does: two must never work at once.
func (r role) mayWork() bool { return r == tool || r == library || r == program }

// toolAgents are the User-Agents of tools that people run by hand, and of browsers, without their versions.
var toolAgents = []string{"curl", "Wget", "HTTPie", "xh", "Mozilla"}

func roleOf(r *http.Request) (role, error) {
	given := r.URL.Query().Get("reader")
	agent, _, _ := strings.Cut(r.UserAgent(), "/")
	switch {
	case given != "" && given != "program" && given != "observer":
		return 0, fmt.Errorf("reader is %q: it can be program or observer", given)
	case !web.IsLocal(r):
		return remote, nil
	case given == "program":
		return program, nil
	case given == "observer":
		return observer, nil
	case slices.Contains(toolAgents, agent):
		return tool, nil
	default:
		return library, nil
	}
}

// attendance knows whether the program is among the readers, and since when it is not. board.mu guards it.
type attendance struct {
	readers  map[role]int
	hasSaid  bool      // A reader has said that it is the program, so readers that name no role are not the program.
	isScript bool      // The program is known to read the events, and may use a tool to do so.
	left     time.Time // The program last left at this time. The time is zero if it has never left.
}

// isProgram reports whether a reader with this role is taken for the program.
func (a *attendance) isProgram(r role) bool {
	switch r {
	case program:
		return true
	case library:
		return !a.hasSaid
	case tool:
		return !a.hasSaid && a.isScript
	default:
		return false
	}
}

// count returns the number of readers whose role matches.
func (a *attendance) count(matches func(role) bool) (n int) {
	for r, readers := range a.readers {
		if matches(r) {
			n += readers
		}
	}
	return n
}

func (a *attendance) arrive(r role) {
	a.readers[r]++
	a.hasSaid = a.hasSaid || r == program
}

func (a *attendance) leave(r role) {
	a.readers[r]--
	if a.isProgram(r) {
		a.left = time.Now()
	}
}

// recordDone records that somebody has reported the end of a term's work. If only tools read the events, that was a script.
func (a *attendance) recordDone() {
	if a.readers[tool] > 0 && a.readers[library] == 0 {
		a.isScript = true
	}
}
