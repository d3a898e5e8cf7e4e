package candidate

import (
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/redlock"
)

func FuzzMetadataOfAnyHolderCanBeUsed(f *testing.F) {
	for _, text := range []string{
		"", "null", `{"holderIdentity":"a","leaseDurationSeconds":15,"acquireTime":"2026-01-02T03:04:05Z","leaderTransitions":3}`,
		`{"holderIdentity":"a","priority":-2,"ranked":true,"instance":{"pod":"p","container":"c","id":"1","crashes":2},"copy":true}`,
		`{"holderIdentity":"a","leaseDurationSeconds":-1}`, `{"holderIdentity":"a","leaseDurationSeconds":9999999999}`,
		`{"holderIdentity":"a","acquireTime":"9999-12-31T23:59:59-10:00"}`,
	} {
		f.Add(text, uint64(7))
	}
	f.Fuzz(func(t *testing.T, text string, epoch uint64) {
		read := func(metadata string) Holder {
			h, _ := decode(redlock.Holder{Metadata: metadata, FencingToken: epoch, TTL: time.Second}, true, nil)
			return h
		}
		h := read(text)
		if !h.Held() || h.LeaseDuration() < 0 || int(h.LeaseDuration()/time.Second) != h.LeaseDurationSeconds {
			t.Fatalf("%q gives %+v, with a LeaseDuration of %v", text, h, h.LeaseDuration())
		}
		if again := read(h.encode()); !again.SameTerm(h) || again.Rank != h.Rank || again.Instance != h.Instance {
			t.Errorf("%q gives %+v, and after a rewrite %+v", text, h, again)
		}
	})
}

// A wrong instance would be a false proof of death.
func FuzzMountsShowOneInstanceOrNone(f *testing.F) {
	const pod = "0c0ffee0-1111-2222-3333-444444444444"
	const mount = "1 2 8:1 /var/lib/kubelet/pods/" + pod + "/containers/app/0a1b2c3d /dev/termination-log rw\n"
	for _, text := range []string{"", "1 2 0:3 / /proc rw", mount, strings.Replace(mount, "0a1b", "ffff", 1), mount + mount} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		found, own := ParseInstance(text), ParseInstance(mount)
		if found != (Instance{}) && !strings.Contains(text, "/pods/"+found.Pod+"/containers/"+found.Container+"/"+found.ID) {
			t.Errorf("%q gives %+v", text, found)
		}
		first, last := ParseInstance(mount+text), ParseInstance(text+"\n"+mount)
		if first != last || first != own && first != (Instance{}) || first == own && found != own && found != (Instance{}) {
			t.Errorf("with another mount before or after it, %q gives %+v and %+v", text, first, last)
		}
	})
}
