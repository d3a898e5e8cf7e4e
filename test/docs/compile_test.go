package docs

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
)

// imports are added to a block without a package clause if it uses them. Statements may also use the names in testdata.
var imports = map[string]string{
	"apiwait":            "github.com/ndyakov/go-redlock/apiwait",
	"shardctrl":          "github.com/ndyakov/go-redlock/shards/shardctrl",
	"client":             "sigs.k8s.io/controller-runtime/pkg/client",
	"context":            "context",
	"controller":         "sigs.k8s.io/controller-runtime/pkg/controller",
	"corev1":             "k8s.io/api/core/v1",
	"cron":               "github.com/robfig/cron/v3",
	"ctrl":               "sigs.k8s.io/controller-runtime",
	"election":           "github.com/ndyakov/go-redlock/election",
	"connect":            "github.com/ndyakov/go-redlock/connect",
	"electiontest":       "github.com/ndyakov/go-redlock/electiontest",
	"redlockctrl":        "github.com/ndyakov/go-redlock/redlockctrl",
	"redlockelect":       "github.com/ndyakov/go-redlock/redlockelect",
	"pflag":              "github.com/spf13/pflag",
	"flag":               "flag",
	"testing":            "testing",
	"synctest":           "testing/synctest",
	"cronjob":            "github.com/ndyakov/go-redlock/cronjob",
	"errors":             "errors",
	"fenced":             "github.com/ndyakov/go-redlock/fenced",
	"gocron":             "github.com/go-co-op/gocron/v2",
	"handler":            "sigs.k8s.io/controller-runtime/pkg/handler",
	"leaderelection":     "k8s.io/client-go/tools/leaderelection",
	"kubernetes":         "k8s.io/client-go/kubernetes",
	"klog":               "k8s.io/klog/v2",
	"metricsserver":      "sigs.k8s.io/controller-runtime/pkg/metrics/server",
	"http":               "net/http",
	"fake":               "k8s.io/client-go/kubernetes/fake",
	"miniredis":          "github.com/alicebob/miniredis/v2",
	"log":                "log",
	"metav1":             "k8s.io/apimachinery/pkg/apis/meta/v1",
	"rand":               "crypto/rand",
	"signal":             "os/signal",
	"syscall":            "syscall",
	"manager":            "sigs.k8s.io/controller-runtime/pkg/manager",
	"os":                 "os",
	"prometheus":         "github.com/prometheus/client_golang/prometheus",
	"reconcile":          "sigs.k8s.io/controller-runtime/pkg/reconcile",
	"redis":              "github.com/redis/go-redis/v9",
	"maintnotifications": "github.com/redis/go-redis/v9/maintnotifications",
	"redlock":            "github.com/ndyakov/go-redlock/redlock",
	"redlockcron":        "github.com/ndyakov/go-redlock/integrations/cron",
	"redlockgocron":      "github.com/ndyakov/go-redlock/integrations/gocron",
	"redlockprom":        "github.com/ndyakov/go-redlock/redlock/redlockprom",
	"resourcelock":       "github.com/ndyakov/go-redlock/resourcelock",
	"rest":               "k8s.io/client-go/rest",
	"rl":                 "k8s.io/client-go/tools/leaderelection/resourcelock",
	"shards":             "github.com/ndyakov/go-redlock/shards",
	"source":             "sigs.k8s.io/controller-runtime/pkg/source",
	"strings":            "strings",
	"time":               "time",
	"tls":                "crypto/tls",
}

// compile returns the compiler's errors for blocks, each in the module of its page.
func compile(t *testing.T, blocks []block) (found []string) {
	t.Helper()
	modules := make(map[string][]block)
	for _, b := range blocks {
		dir := moduleOf(b.file)
		modules[dir] = append(modules[dir], b)
	}
	for _, dir := range slices.Sorted(maps.Keys(modules)) {
		found = append(found, compileIn(t, dir, modules[dir])...)
	}
	return found
}

// moduleOf returns the folder of the page's module, relative to root.
func moduleOf(page string) string {
	dir := path.Dir(page)
	for dir != "." {
		if _, err := os.Stat(filepath.Join(root, dir, "go.mod")); err == nil {
			return dir
		}
		dir = path.Dir(dir)
	}
	return dir
}

// compileIn compiles each block as its own package, which exists in an overlay only.
func compileIn(t *testing.T, module string, blocks []block) (found []string) {
	t.Helper()
	dir := t.TempDir()
	top, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	module = filepath.Join(top, module)
	const at = "test/docs/block"
	names, files := predeclared(t), make(map[string]string)
	for i, b := range blocks {
		src, err := program(b, names)
		if err != nil {
			found = append(found, err.Error())
			continue
		}
		real := filepath.Join(dir, fmt.Sprintf("%d.go", i))
		write(t, real, []byte(src))
		pkg := filepath.Join(module, at, fmt.Sprint(i))
		files[filepath.Join(pkg, "block.go")] = real
		if isStatements(b) {
			files[filepath.Join(pkg, "names.go")] = filepath.Join(top, "test/docs/testdata/names.go")
			if module == top {
				files[filepath.Join(pkg, "election.go")] = filepath.Join(top, "test/docs/testdata/election.go")
			}
		}
	}
	if len(files) == 0 {
		return found
	}
	overlay, err := json.Marshal(map[string]any{"Replace": files})
	if err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(dir, "overlay.json"), overlay)

	cmd := exec.CommandContext(t.Context(), "go", "build", "-overlay", filepath.Join(dir, "overlay.json"))
	if raceEnabled() { // what is compiled already is compiled so
		cmd.Args = append(cmd.Args, "-race")
	}
	cmd.Args = append(cmd.Args, "./"+at+"/...")
	cmd.Dir = module
	out, err := cmd.CombinedOutput()
	if err == nil {
		return found
	}
	for line := range strings.Lines(string(out)) {
		if !strings.HasPrefix(line, "#") { // the name of the package, which exists here only
			found = append(found, strings.TrimSpace(line))
		}
	}
	return append(found, err.Error())
}

var (
	aFile         = regexp.MustCompile(`(?m)\A(//.*\n|\n)*package \w+$`)
	aDeclaration  = regexp.MustCompile(`(?m)\A(//.*\n|\n)*(type |func (\([^)]*\) )?\w+\()`)
	packageClause = regexp.MustCompile(`(?m)^package \w+$`)
)

func isFile(b block) bool       { return aFile.MatchString(b.text) }
func isStatements(b block) bool { return !isFile(b) && !aDeclaration.MatchString(b.text) }

// program returns the file of a block: the block itself, or a file with its declarations, or with its statements in a function
// that returns an error.
func program(b block, names map[string]bool) (string, error) {
	body := fmt.Sprintf("//line %s:%d:1\n%s", b.file, b.line, b.text)
	if isFile(b) { // nobody links it
		return packageClause.ReplaceAllString(body, "package block"), nil
	}
	if isStatements(b) {
		body = "func _() error {\n" + body + "\nreturn nil\n}\n"
	} else {
		names = nil
	}
	f, err := parser.ParseFile(token.NewFileSet(), "", "package block\n"+body, 0)
	if err != nil {
		return "", err
	}
	return "package block\n" + importsOf(f, names) + body, nil
}

// importsOf returns imports for the names that f uses and that neither f nor names declare.
func importsOf(f *ast.File, names map[string]bool) string {
	var lines []string
	for _, used := range f.Unresolved {
		path, known := imports[used.Name]
		if known && !names[used.Name] {
			lines = append(lines, fmt.Sprintf("import %s %q\n", used.Name, path))
		}
	}
	slices.Sort(lines)
	return strings.Join(slices.Compact(lines), "")
}

// predeclared returns the variables that statements may use.
func predeclared(t *testing.T) map[string]bool {
	t.Helper()
	f, err := parser.ParseFile(token.NewFileSet(), "testdata/names.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	names := make(map[string]bool)
	ast.Inspect(f, func(n ast.Node) bool {
		if v, ok := n.(*ast.ValueSpec); ok {
			for _, name := range v.Names {
				names[name.Name] = true
			}
		}
		return true
	})
	return names
}

// raceEnabled reports whether this test was built with the race detector.
func raceEnabled() bool {
	info, _ := debug.ReadBuildInfo()
	return info != nil && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
}

func write(t *testing.T, file string, content []byte) {
	t.Helper()
	if err := os.WriteFile(file, content, 0o600); err != nil {
		t.Fatal(err)
	}
}
