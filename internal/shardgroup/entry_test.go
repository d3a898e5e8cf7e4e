package shardgroup

import (
	"reflect"
	"testing"
)

// Members of different versions read each other's entries during a rollout.
func TestStoredFormatStaysTheSame(t *testing.T) {
	if key := Key("ns", "name"); key != "{ns/name}:members" {
		t.Errorf("the key is %q", key)
	}
	for text, e := range map[string]Entry{
		`{"identity":"a","shards":1}`: {Identity: "a", Shards: 1},
		`{"identity":"a:b","shards":9,"leads":"0-3,7","epoch":5,"wants":"4-5","busy":"6","failed":"6,8","leaving":true,"waiting":true}`: {
			Identity: "a:b", Shards: 9, Leads: List{0, 1, 2, 3, 7}, Epoch: 5,
			Wants: List{4, 5}, Busy: List{6}, Failed: List{6, 8}, Leaving: true, Waiting: true,
		},
	} {
		if got := e.Encode(); got != text {
			t.Errorf("Encode returns %s, want %s", got, text)
		}
		if got, ok := DecodeStored("7:1700000000000:" + text); !ok || !reflect.DeepEqual(got, e) {
			t.Errorf("%s is decoded as %+v, %v", text, got, ok)
		}
	}
}

func TestOnlyValidEntriesAreDecoded(t *testing.T) {
	for value, want := range map[string]bool{
		`1:2:{"leads":"0-9999"}`:   true,
		`1:2:{"newField":1}`:       true,
		`1:2`:                      false,
		`1:2:text`:                 false,
		`1:2:{"leads":"x"}`:        false,
		`1:2:{"leads":"3-1"}`:      false,
		`1:2:{"leads":"10000"}`:    false,
		`1:2:{"leads":"0-9999,0"}`: false,
	} {
		if _, ok := DecodeStored(value); ok != want {
			t.Errorf("%s: valid is %v, want %v", value, ok, want)
		}
	}
}
