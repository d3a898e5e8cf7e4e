package doctor

import (
	"fmt"
	"strings"
	"testing"

	"github.com/go-logr/logr"
	"github.com/spf13/pflag"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/conn"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

func TestSentinelGivenAsAServerGetsOnlyAdviceOnItsAddress(t *testing.T) {
	sentinels, durable := redistest.StartSentinel(t).Addrs(), redistest.StartN(t, 2, redistest.WithAOF())
	for addresses, wrong := range map[string]int{
		sentinels[0]:                 1,
		strings.Join(sentinels, ","): 3,
		sentinels[0] + "," + durable[0].Addr() + "," + durable[1].Addr(): 1,
	} {
		var f conn.Flags
		flags := pflag.NewFlagSet("doctor", pflag.ContinueOnError)
		f.AddTo(flags)
		must.Succeed(t, flags.Parse([]string{"--redis", addresses, "--timeout", "1m"}))
		c, err := f.Open(t.Context(), logr.Discard())
		must.Succeed(t, err)
		r := Examine(t.Context(), c, Options{Samples: 1})
		c.Close()
		text := fmt.Sprintf("%+v", r)
		if len(r.Findings) != wrong || strings.Count(text, "set --redis to redis-sentinel://") != wrong || strings.Contains(text, "--volatile") {
			t.Errorf("%s: the report is %s", addresses, text)
		}
	}
}
