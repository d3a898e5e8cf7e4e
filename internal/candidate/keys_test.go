package candidate

import (
	"strings"
	"testing"
)

func TestKeysShareAHashTag(t *testing.T) {
	for _, c := range []struct{ namespace, name, tag string }{
		{"ns", "name", "{ns/name}"},
		{"", "name", "{/name}"},
		{"ns", "a/b", "{ns/a/b}"},
	} {
		want := Keys{
			Lease: c.tag + ":lease", Epoch: c.tag + ":epoch", Fence: c.tag + ":fence", LastRun: c.tag + ":last-run",
			Control: c.tag + ":control", ControlLock: c.tag, ControlFence: c.tag + ":control-fence",
		}
		if got, err := NewKeys(c.namespace, c.name); err != nil || got != want {
			t.Errorf("keys of %q, %q are %+v: %v", c.namespace, c.name, got, err)
		}
	}
}

func TestBadNamesAreRefusedByTheirField(t *testing.T) {
	for _, c := range []struct{ namespace, name, says string }{
		{"ns", "", `Name is ""`},
		{"ns", "a{b", `Name is "a{b"`},
		{"a/b", "name", `Namespace is "a/b"`},
		{"a}", "name", `Namespace is "a}"`},
	} {
		if _, err := NewKeys(c.namespace, c.name); err == nil || !strings.HasPrefix(err.Error(), c.says) {
			t.Errorf("keys of %q, %q: error %v, want one that says %s", c.namespace, c.name, err, c.says)
		}
	}
}
