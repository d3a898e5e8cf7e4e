//go:build linux || darwin

package watchdog

import (
	"os"
	"os/exec"
	"reflect"
	"slices"
	"syscall"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	if os.Args[0] == Name {
		Main()
		return
	}
	goleak.VerifyTestMain(m)
}

func pidsOf(processes []process) (pids []int) {
	for _, p := range processes {
		pids = append(pids, p.pid)
	}
	slices.Sort(pids)
	return pids
}

func TestFamilyHasDescendantsAndTheCommandWithItsOwnGroup(t *testing.T) {
	all := []process{
		{pid: 1, parent: 0, group: 1},
		{pid: 10, parent: 1, group: 10},  // the root
		{pid: 11, parent: 10, group: 11}, // its child
		{pid: 12, parent: 11, group: 12}, // which has one in another group
		{pid: 13, parent: 1, group: 11},  // and an orphan
		{pid: 14, parent: 13, group: 14},
		{pid: 20, parent: 1, group: 10}, // an orphan in the root's group
		{pid: 21, parent: 20, group: 10},
		{pid: 22, parent: 1, group: 10}, // a stranger in the root's group
		{pid: 0, parent: 0, group: 0},   // the kernel
	}
	for command, want := range map[process][]int{
		{}:                   {11, 12},         // it is not known
		{pid: 11, group: 11}: {11, 12, 13, 14}, // it has its own group
		{pid: 20, group: 10}: {11, 12, 20, 21}, // it is in the root's group, and its watchdog has ended
		{pid: 20, group: 30}: {11, 12},         // it has ended, and another process has its number
	} {
		if got := pidsOf(family(all, 10, command)); !reflect.DeepEqual(got, want) {
			t.Errorf("command %+v: %v, want %v", command, got, want)
		}
	}
}

func TestCommandIsForgottenWhenItsNumbersAreFree(t *testing.T) {
	member := []process{{pid: 12, parent: 1, group: 11}}
	for _, c := range []struct {
		command process
		all     []process
		want    bool
	}{
		{process{pid: 11, group: 11}, member, true},
		{process{pid: 11, group: 11}, []process{{pid: 12, parent: 11, group: 12}}, false},
		{process{pid: 12, group: 11}, member, false}, // in the group of redlock
		{process{}, member, false},
	} {
		if got := c.command.keepsNumber(c.all); got != c.want {
			t.Errorf("command %+v, processes %+v: %v", c.command, c.all, got)
		}
	}
}

func TestProcessesListsAChild(t *testing.T) {
	cmd := exec.Command("sleep", "600")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = cmd.Process.Kill(); _ = cmd.Wait() }()
	all, err := processes()
	pid := cmd.Process.Pid
	isChild := func(p process) bool {
		return p.pid == pid && p.parent == syscall.Getpid() && p.group == pid && p.started == startOf(pid)
	}
	if !slices.ContainsFunc(all, isChild) {
		t.Errorf("%v is not among them: %v, %v", pid, all, err)
	}
}

func TestOnlyChildrenThatAreOlderThanTheWatchdogAreSpared(t *testing.T) {
	all := []process{
		{pid: 11, parent: 10, group: 10, started: 4}, // a proxy
		{pid: 12, parent: 11, group: 10, started: 9}, // which has a young child
		{pid: 13, parent: 10, group: 13, started: 5}, // as old as the watchdog
		{pid: 14, parent: 13, group: 13, started: 6},
	}
	if got := pidsOf(family(withoutOlderChildren(all, 10, 5), 10, process{})); !slices.Equal(got, []int{13, 14}) {
		t.Errorf("%v are killed", got)
	}
}
