// Package watchdog runs a command that must end before a lease does.
//
// Two processes watch the command. redlock holds the lease, and tells the watchdog how long it is valid. The watchdog is the parent
// of the command. It ends the command if it learns of no renewal, even if redlock was killed, was stopped, or hangs. If the watchdog
// ends, redlock ends the command.
//
// At a planned stop only the command gets SIGTERM, so that it can end its own processes in order. What is left gets SIGTERM when the
// command has ended, or late in the grace. If the lease is not renewed, all processes get SIGTERM together, because little time is left.
//
// The kernel's PR_SET_PDEATHSIG alone is not enough: it does not cover a parent that is stopped, nor the children of the command. It
// is also set, in case both processes are killed. The processes that the command started then remain.
//
// On Linux the watchdog ends all processes that the command started, in any process group. On macOS it misses those that have left
// both the process group and their parent. In a terminal the command has no process group of its own, and it misses every process whose
// parent has ended.
package watchdog
