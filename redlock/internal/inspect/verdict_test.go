package inspect

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

func TestReplicationIsJudgedByTheSettings(t *testing.T) {
	for _, c := range []struct {
		info        string
		in          Inspection
		fault, risk string
	}{
		{"connected_slaves:0", Inspection{}, "", ""},
		{"role:active-replica", Inspection{Volatile: true}, "active-active", ""},
		{"connected_slaves:1", Inspection{Volatile: true}, "", "set it to 1"},
		{"connected_slaves:1\ncluster_enabled:1", Inspection{Volatile: true}, "", "set it to 1"},
		{"connected_slaves:2", Inspection{ReplicaAcks: 1}, "", "epochs can repeat"},
		{"connected_slaves:2", Inspection{ReplicaAcks: 1, Volatile: true}, "", ""},
		{"connected_slaves:3", Inspection{ReplicaAcks: 1, Volatile: true}, "", "set it to 2"},
	} {
		var v Verdict
		(&server{info: parseInfo("role:master\n" + c.info)}).judgeReplication(&c.in, &v)
		says := func(list []error, want string) bool {
			err := errors.Join(list...)
			return err == nil && want == "" || err != nil && want != "" && strings.Contains(err.Error(), want)
		}
		if !says(v.Faults, c.fault) || !says(v.Risks, c.risk) {
			t.Errorf("%q: the verdict is %v, want the fault %q and the risk %q", c.info, v, c.fault, c.risk)
		}
	}
}

func TestSlowSentinelOptionsAreNamed(t *testing.T) {
	for want, o := range map[int]*redis.FailoverOptions{
		4: {},
		0: {DialTimeout: time.Second, ReadTimeout: 500 * time.Millisecond, MaxRetries: -1, DialerRetries: 1},
	} {
		c := redis.NewFailoverClient(o)
		if advice := slowOptions(c.Options()); len(advice) != want || !transport.IsSentinel(c.Options()) {
			t.Errorf("%s: the advice is %q, want %d options", c.Options().Addr, advice, want)
		}
		_ = c.Close()
	}
}
