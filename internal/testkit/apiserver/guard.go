//go:build envtest || kind || compat

package apiserver

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
)

// guard ends kube-apiserver and etcd when this process ends, even by a panic or SIGKILL, which envtest's Stop does not cover. It
// starts the binaries with scripts that store their process IDs and arguments. A shell waits for the end of its standard input,
// and kills these processes.
func guard(dir, assets string) (release func(), err error) {
	if assets == "" {
		return nil, fmt.Errorf("KUBEBUILDER_ASSETS names no folder: run make test-envtest or make test-kind-processes, which provide the binaries")
	}
	pids := filepath.Join(dir, "pids")
	if err := os.Mkdir(pids, 0o700); err != nil {
		return nil, err
	}
	for _, p := range []program{kubeAPIServer, etcd} {
		script := fmt.Sprintf("#!/bin/sh\necho $$ >'%s'\nprintf '%%s\\n' \"$@\" >'%s'\nexec '%s' \"$@\"\n",
			p.pidFile(dir), p.argsFile(dir), filepath.Join(assets, string(p)))
		if err := os.WriteFile(p.script(dir), []byte(script), 0o700); err != nil {
			return nil, err
		}
	}
	// The environment's value takes precedence over Environment.BinaryAssetsDirectory.
	if err := os.Setenv("KUBEBUILDER_ASSETS", dir); err != nil {
		return nil, err
	}

	janitor := exec.Command("sh", "-c", `cat >/dev/null; for f in "$0"/*; do kill -9 "$(cat "$f")"; done 2>/dev/null`, pids)
	janitor.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C is not for it
	in, err := janitor.StdinPipe()
	if err != nil {
		return nil, err
	}
	if err := janitor.Start(); err != nil {
		return nil, err
	}
	return func() {
		_ = os.RemoveAll(pids) // they have ended, and their IDs may be others' by now
		_ = in.Close()
		_ = janitor.Wait()
	}, nil
}

func (p program) script(dir string) string   { return filepath.Join(dir, string(p)) }
func (p program) argsFile(dir string) string { return p.script(dir) + ".args" }
func (p program) pidFile(dir string) string  { return filepath.Join(dir, "pids", string(p)) }
