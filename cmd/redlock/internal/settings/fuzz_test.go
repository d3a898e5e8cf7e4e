package settings

import (
	"cmp"
	"strings"
	"testing"
)

func FuzzConfigIsBoundedAndItsErrorsShowNoPassword(f *testing.F) {
	for _, seed := range [][2]string{
		{"redis: redis://ann:", "@host\nvolatile: true"}, {"redis: [a, '", "']"}, {"```\nredis:\u00a0", ""}, {"", ": x"},
		{"a: &a [", "]\nb: &b [*a, *a]\nc: [*b, *b]"}, {"a: *", ""}, {"a: !!", " b\n---\nc: d"}, {"a: &a {", ": *a}"},
	} {
		f.Add(seed[0], seed[1])
	}
	f.Fuzz(func(t *testing.T, before, after string) {
		const password = "tulip4711"
		text := before + password + after
		settings, err := parseConfig(text)
		if err = cmp.Or(err, checkPasting(text)); err != nil && strings.Contains(err.Error(), password) {
			t.Errorf("%q gives the error %q", text, err)
		}
		size := 0
		for _, value := range settings {
			size += len(value)
		}
		const longestEscape = len(`\u0000`)
		if size > longestEscape*(maxConfigSize+maxConfigValues) {
			t.Errorf("%q expands to %d bytes", text, size)
		}
	})
}
