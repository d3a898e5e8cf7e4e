package shardgroup

import (
	"reflect"
	"testing"
)

func FuzzEntryIsBoundedAndSurvivesARewrite(f *testing.F) {
	for _, metadata := range []string{
		`{"identity":"a","shards":8,"leads":"0-3,7","epoch":9,"wants":"4"}`, `{"busy":"0-9999","failed":"1","leaving":true}`, "null", "",
		`{"leads":"5,1,1"}`,
	} {
		f.Add("1:2:" + metadata)
	}
	f.Fuzz(func(t *testing.T, stored string) {
		e, isEntry := DecodeStored(stored)
		if !isEntry {
			return
		}
		for _, list := range []List{e.Leads, e.Wants, e.Busy, e.Failed} {
			if len(list) > MaxShards {
				t.Fatalf("%q has a list of %d shards", stored, len(list))
			}
			for _, shard := range list {
				if shard < 0 || shard >= MaxShards || !list.Has(shard) {
					t.Fatalf("%q has the list %v, which is wrong about the shard %d", stored, list, shard)
				}
			}
		}
		if again, _ := Decode(e.Encode()); again.Encode() != e.Encode() || len(e.Leads) > 0 && !reflect.DeepEqual(again.Leads, e.Leads) {
			t.Errorf("%q gives %+v, and after a rewrite %+v", stored, e, again)
		}
	})
}
