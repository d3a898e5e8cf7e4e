package wire

import (
	"slices"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

func TestRaiseCounterNeverLowersIt(t *testing.T) {
	ctx, client := t.Context(), redistest.Start(t).Client()
	for _, c := range []struct{ before, floor, reply, after string }{
		{"", "0", "0", ""},
		{"", "7", "7", "7"},
		{"9", "10", "10", "10"},
		{"10", "9", "10", "10"},
		{"9007199254740992", "9007199254740993", "9007199254740993", "9007199254740993"},
		{"07", "9", "", "07"},
	} {
		client.Del(ctx, "counter")
		if c.before != "" {
			client.Set(ctx, "counter", c.before, 0)
		}
		reply, err := client.Eval(ctx, RaiseCounter.Text, []string{"counter"}, c.floor).Text()
		after := client.Get(ctx, "counter").Val()
		if reply != c.reply || after != c.after || redis.HasErrorPrefix(err, BadCounter) != (c.reply == "") {
			t.Errorf("%+v: the reply is %q, %v, and the counter %q", c, reply, err, after)
		}
	}
	client.HSet(ctx, "hash", "a", "b")
	if err := client.Eval(ctx, RaiseCounter.Text, []string{"hash"}, 1).Err(); !redis.HasErrorPrefix(err, BadCounter) {
		t.Errorf("for a hash the error is %v", err)
	}
}

func TestMissingRightsNamesTheForbiddenCommands(t *testing.T) {
	ctx, client := t.Context(), redistest.Start(t).Client()
	if client.Eval(ctx, "return redis.acl_check_cmd and 1", nil).Val() == nil {
		t.Skip("this server cannot check rights in a script")
	}
	if err := client.ACLSetUser(ctx, "default", "-incr").Err(); err != nil {
		t.Fatal(err)
	}
	missing, err := client.Eval(ctx, MissingRights.Text, nil, `["GET","k"]`, `["INCR","k"]`).Int64Slice()
	if !slices.Equal(missing, []int64{2}) {
		t.Errorf("the reply is %v, %v", missing, err)
	}
}
