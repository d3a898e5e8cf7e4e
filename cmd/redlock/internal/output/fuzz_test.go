package output

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
)

func FuzzMessagesShowNoPasswordOfAnArgument(f *testing.F) {
	for _, special := range []string{"", " ", "@", ":", "/", `"`, `\`, "\n", "é", "%zz", "\x0e&", "\b", "password="} {
		f.Add(special, "")
		f.Add("1", special)
	}
	f.Fuzz(func(t *testing.T, before, after string) {
		const mark = "tulip4711"
		if strings.Contains(before+after, mark) {
			return
		}
		for _, form := range []string{"redis://ann:%s@host", "--redis=rediss://:%s@host:6379/1", "host,password=%s"} {
			arg := fmt.Sprintf(form, before+mark+after)
			var shown strings.Builder
			w := HideInMessages(&shown, []string{arg})
			err := fmt.Errorf("unknown command %q", arg)
			fmt.Fprintf(w, "%s\n%s%v\n", arg, Line(arg), err)
			slog.New(slog.NewTextHandler(w, nil)).Info("Failed", "error", err, "argument", arg)
			slog.New(slog.NewJSONHandler(w, nil)).Info("Failed", "error", err, "argument", arg)
			if strings.Contains(shown.String(), mark) {
				t.Errorf("%q is shown:\n%s", arg, &shown)
			}
		}
	})
}
