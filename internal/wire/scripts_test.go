package wire

import (
	"crypto/sha1"
	"encoding/hex"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
)

var allScripts = map[string]*Script{
	"acquire": Acquire, "propose": Propose, "agree": Agree, "renew": Renew,
	"release": Release, "read": Read, "metadata": Metadata, "request": RequestRelease, "ttl": ReadTTL, "uptime": Uptime,
	"announce": Announce, "supersede": Supersede, "probe": Probe, "history": History, "store": Store,
	"raise counter": RaiseCounter, "missing rights": MissingRights,
	"delayed acquire": Delayed[Acquire], "delayed release": Delayed[Release], "delayed read": Delayed[Read],
	"copy": CopyTerm, "renew copy": RenewCopy, "notice": Notice,
}

func TestScriptDigestsMatchTheirTexts(t *testing.T) {
	for name, s := range allScripts {
		sum := sha1.Sum([]byte(s.Text))
		if got := hex.EncodeToString(sum[:]); s.Digest != got {
			t.Errorf("digest of %s.lua is %s, want %s", name, s.Digest, got)
		}
	}
}

// Managed services refuse scripts that access keys other than by a literal KEYS[n] in the call.
func TestScriptsNameTheirKeysLiterally(t *testing.T) {
	call := regexp.MustCompile(`redis\.p?call\(\s*'(\w+)',\s*([^,)\s]+)`)
	for name, s := range allScripts {
		calls := call.FindAllStringSubmatch(s.Text, -1)
		text := strings.ReplaceAll(s.Text, "redis.call('TIME')", "") // TIME takes no key.
		if n := len(regexp.MustCompile(`redis\.p?call`).FindAllString(text, -1)); n != len(calls) {
			t.Errorf("%s.lua has %d calls, of which %d could be read", name, n, len(calls))
		}
		for _, c := range calls {
			switch command, key := c[1], c[2]; {
			case command == "PUBLISH" || command == "INFO": // These commands take no key.
			case !regexp.MustCompile(`^KEYS\[\d\]$`).MatchString(key):
				t.Errorf("%s.lua calls %s with %s", name, command, key)
			}
		}
	}
}

func TestEveryFileCompilesAlone(t *testing.T) {
	_, client := bubble.Redis(t)
	operations, _ := fs.Glob(files, "scripts/*.lua")
	library, _ := fs.Glob(files, "scripts/lib/*.lua")
	for _, name := range slices.Concat(operations, library) {
		text, _ := files.ReadFile(name)
		if err := client().ScriptLoad(t.Context(), string(text)).Err(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
