package output

import (
	"io"
	"strings"
	"testing"
	"text/tabwriter"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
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
