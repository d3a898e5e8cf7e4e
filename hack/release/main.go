// Command release writes the committed modules of a clone into a folder that the go command can use as GOPROXY, so that they can
// be installed and built as published before there is a tag.
//
//	release -version v0.2.0 -revision HEAD CLONE PROXY
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/mod/module"
	"golang.org/x/mod/semver"
	"golang.org/x/mod/zip"
)

const root = "github.com/ndyakov/go-redlock"

// published are the folders of the modules that have tags.
var published = []string{"", "integrations/cron", "integrations/gocron"}

func main() {
	log.SetFlags(0)
	log.SetPrefix("release: ")
	version := flag.String("version", "", "the `version` that the modules get")
	revision := flag.String("revision", "HEAD", "the `commit` that they are taken from")
	flag.Parse()
	if flag.NArg() != 2 || !semver.IsValid(*version) || semver.Canonical(*version) != *version {
		log.Fatalf("usage: release -version v1.2.3 CLONE PROXY; the version is %q", *version)
	}
	for _, dir := range published {
		if err := publish(flag.Arg(0), flag.Arg(1), dir, *revision, *version); err != nil {
			log.Fatalf("module in %q: %v", dir, err)
		}
	}
}

// publish writes the four files by which a proxy serves a version of a module: https://go.dev/ref/mod#goproxy-protocol.
func publish(clone, proxy, dir, revision, version string) error {
	file := path.Join(dir, "go.mod")
	there, err := git(clone, "ls-tree", revision, "--", file)
	if err != nil || len(there) == 0 { // a module that is younger than the revision
		return err
	}
	gomod, err := git(clone, "show", revision+":"+file)
	if err != nil {
		return err
	}
	committed, err := git(clone, "log", "-1", "--format=%cI", revision)
	if err != nil {
		return err
	}
	at, err := time.Parse(time.RFC3339, strings.TrimSpace(string(committed)))
	if err != nil {
		return err
	}
	info, err := json.Marshal(map[string]any{"Version": version, "Time": at.UTC()})
	if err != nil {
		return err
	}
	m := module.Version{Path: path.Join(root, dir), Version: version}
	var archive bytes.Buffer
	if err := zip.CreateFromVCS(&archive, m, clone, revision, dir); err != nil {
		return err
	}
	files := map[string][]byte{
		version + ".info": info,
		version + ".mod":  gomod,
		version + ".zip":  archive.Bytes(),
	}
	versions := filepath.Join(proxy, filepath.FromSlash(m.Path), "@v")
	if err := os.MkdirAll(versions, 0o755); err != nil {
		return err
	}
	list, err := os.OpenFile(filepath.Join(versions, "list"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	if _, err := list.WriteString(version + "\n"); err != nil {
		return errors.Join(err, list.Close())
	}
	if err := list.Close(); err != nil {
		return err
	}
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(versions, name), content, 0o644); err != nil {
			return err
		}
	}
	return nil
}

func git(clone string, args ...string) ([]byte, error) {
	out, err := exec.Command("git", append([]string{"-C", clone}, args...)...).Output()
	if err != nil {
		return nil, fmt.Errorf("git %s: %w", strings.Join(args, " "), err)
	}
	return out, nil
}
