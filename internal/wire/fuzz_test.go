package wire

import (
	"strings"
	"testing"
)

func FuzzStoredValueSurvivesARewrite(f *testing.F) {
	token := strings.Repeat("a", TokenLength)
	for _, tail := range []string{"", ":", "::{}", ":7:{}", "!7.2:a:b", ":x:y", ":7.x:", ":.3:", ":99999999999999999999:"} {
		f.Add(token + tail)
	}
	f.Fuzz(func(t *testing.T, stored string) {
		v := Decode(stored)
		if !strings.HasPrefix(stored, v.Token) || !strings.HasSuffix(stored, v.Metadata) {
			t.Errorf("%q gives %+v", stored, v)
		}
		if again := Decode(v.Encode()); again != v {
			t.Errorf("%q gives %+v, and after a rewrite %+v", stored, v, again)
		}
	})
}

func FuzzHistoryEntrySurvivesARewrite(f *testing.F) {
	for _, stored := range []string{"id:1:2:3:released:pod:a", "id:1:0:0::", "id:-1:x::a b:\xff", ":::::", "id:1"} {
		f.Add(stored)
	}
	parse := func(stored string) []Entry { return ParseHistory([]Reply{"0", stored}) }
	f.Fuzz(func(t *testing.T, stored string) {
		for _, e := range parse(stored) {
			written := e.String()
			if again := parse(written); len(again) != 1 || again[0].String() != written || len(again[0].Identity) > maxIdentity {
				t.Errorf("%q is written as %q, which gives %+v", stored, written, again)
			}
		}
	})
}

func FuzzRecordNamesOnlyItsLease(f *testing.F) {
	for _, name := range []string{"my-controller", "a:lease:b", "x:for:y", ":lease:", ""} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		const head = "open:7:15000:c0ffee"
		if got := LeaseOfRecord(head + ":run:ab:ranks:1,0:lease:" + name); got != name {
			t.Errorf("the Lease %q is read as %q", name, got)
		}
		if got := LeaseOfRecord(head + ":for:" + name); got != "" {
			t.Errorf("the successor %q is read as the Lease %q", name, got)
		}
	})
}

func FuzzInfoGivesOnlyRealIDs(f *testing.F) {
	for _, text := range []string{
		"# Server\r\nrun_id:0a1b\r\nrole:master\r\nconnected_slaves:2\r\n", "run_id:000\nmaster_replid:Fx", "connected_slaves:-1", ":",
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		info := ParseInfo(text)
		server := info.Server()
		for _, id := range []string{server.RunID, server.ReplID} {
			isID := strings.Trim(id, "0123456789abcdefABCDEF") == "" && strings.Trim(id, "0") != "" && strings.Contains(text, ":"+id)
			if isID != server.HasID() {
				t.Errorf("%q gives %+v", text, server)
			}
		}
		if info.Replicas() < 0 {
			t.Errorf("%q gives %d replicas", text, info.Replicas())
		}
		if got := ParseInfo(text + "\r\nrun_id:c0ffee\r\n").Server().RunID; got != "c0ffee" {
			t.Errorf("after %q, the ID is read as %q", text, got)
		}
	})
}
