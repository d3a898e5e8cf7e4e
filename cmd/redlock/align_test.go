//go:build linux || darwin

package main

import (
	"io"
	"strings"
	"testing"
	"text/tabwriter"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

func TestLatinTablesLookAsWithTabwriter(t *testing.T) {
	for _, text := range []string{
		"", "no table\n", "a\tb", "NAME\tLEADER\tEPOCH\nnächtlich\t\t12\n",
		"A\tB\nlonger\tb\n\nNODE\tLEASE\nn\theld\n", "a\tb\tc\nlonger\tlast and long\nx\tlonger\t\nplain\n\tindented\n",
	} {
		var want strings.Builder
		control := tabwriter.NewWriter(&want, 0, 0, 2, ' ', 0)
		_, err := io.WriteString(control, text)
		must.Succeed(t, err)
		must.Succeed(t, control.Flush())
		if got := align(text); got != want.String() {
			t.Errorf("%q becomes %q, want %q", text, got, want.String())
		}
	}
}

func TestWidthIsThatOfATerminal(t *testing.T) {
	for text, want := range map[string]int{"web": 3, "注文": 4, "ｗｅｂ": 6, "ｶﾞ": 2, "か\u3099": 2, "e\u0301": 1, "주문": 4, "🚀": 2, "заказ": 5} {
		if got := displayWidth(text); got != want {
			t.Errorf("%q takes %d columns, want %d", text, got, want)
		}
	}
}

func TestJapaneseNamesLineUpInStatus(t *testing.T) {
	addr := redistest.Start(t).Addr()
	runCandidate(t, addr, "", "orders", "web-1")
	runCandidate(t, addr, "", "注文処理", "東京サーバー")
	c := start(t, "", "status", "--redis", addr)
	c.code()
	rows := strings.Split(c.stdout.String(), "\n")
	for i, want := range []string{
		"NAME      LEADER        EPOCH  ",
		"orders    web-1         1      ",
		"注文処理  東京サーバー  1      ",
	} {
		if i >= len(rows) || !strings.HasPrefix(rows[i], want) {
			t.Fatalf("row %d does not begin with %q:\n%s", i, want, c.stdout.String())
		}
	}
}
