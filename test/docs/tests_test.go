package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestNamedTestsExist checks that each test that a page names, such as `redlock.TestFiftyContenders`, exists, whatever its build
// tags.
func TestNamedTestsExist(t *testing.T) {
	tests := testsByPackage(t)
	named := regexp.MustCompile("`([a-z]+)\\.(Test[A-Za-z0-9_]+)`")
	seen := 0
	for _, p := range readPages(t, root) {
		for _, m := range named.FindAllStringSubmatch(strings.Join(p.lines, "\n"), -1) {
			seen++
			if !tests[m[1]+"."+m[2]] {
				t.Errorf("%s names %s.%s, and there is no such test", p.file, m[1], m[2])
			}
		}
	}
	if seen < 50 {
		t.Errorf("the pages name %d tests: is the table in test/README.md gone?", seen)
	}
}

// testsByPackage returns all tests of the repository, as folder.Name.
func testsByPackage(t *testing.T) map[string]bool {
	t.Helper()
	declared := regexp.MustCompile(`(?m)^func (Test[A-Za-z0-9_]+)\(t \*testing\.T\)`)
	tests := make(map[string]bool)
	err := filepath.WalkDir(root, func(path string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		for _, m := range declared.FindAllStringSubmatch(string(text), -1) {
			tests[filepath.Base(filepath.Dir(path))+"."+m[1]] = true
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return tests
}
