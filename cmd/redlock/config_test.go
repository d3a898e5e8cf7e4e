package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
)

func TestAnchorsAndAliasesWork(t *testing.T) {
	for _, text := range []string{
		"user: &name prod\nnamespace: *name\n",
		"<<: &shared {namespace: prod}\nredis: [&a a, b, c]\nserver-name: *a\n",
		"# a\u00a0comment\nadvertise: |\n  ```\n  a:\u00a0b\nnamespace: prod\n",
	} {
		if g, err := prepared(t, "--config", write(t, text)); err != nil || g.namespace != "prod" {
			t.Errorf("%q: the namespace is %q: %v", text, g.namespace, err)
		}
	}
}

func TestBadConfigurationFilesAreRefusedWithTheirCause(t *testing.T) {
	t.Setenv("REDLOCK_REDIS", "none://") // so that no command gets as far as the network
	laughs := "a: &n0 [x, x]\n"
	for i := range 12 {
		laughs += fmt.Sprintf("%c: &n%d [%s]\n", 'b'+i, i+1, strings.Repeat(fmt.Sprintf("*n%d,", i), 9))
	}
	nested := func(n int) string { return "redis: " + strings.Repeat("[", n) + "a" + strings.Repeat("]", n) }
	for _, c := range []struct{ text, want string }{
		{"user: &a " + strings.Repeat("x", 500_000) + "\nredis: [" + strings.Repeat("*a,", 20_000) + "]", "line 2: redis expands the file to more than 1 MiB"},
		{laughs, "line 5: e expands the file to more than 10000 values"},
		{"redis: [" + strings.Repeat("a,", 10_001) + "]", "line 1: redis expands the file to more than 10000 values"},
		{"redis: &a [*a]", "line 1: redis is nested more than 16 levels deep"},
		{nested(20), "line 1: redis is nested more than 16 levels deep"},
		{nested(20_000), "nested more than 16 levels deep"},
		{"user: " + strings.Repeat("x", 20_000), "--user has 20000 bytes: shorten it to at most 16384"},
		{strings.Repeat("#", 1<<20+1), "larger than 1 MiB"},
		{"namespace:\u00a0prod\n", "line 1 has a no-break space (U+00A0)"},
		{"user: ann\nnamespace:\u00a0prod\ntls: true\n", "line 2 has a no-break space"},
		{"user: ann\nnamespace\u00a0: prod\n", "line 2 has a no-break space"},
		{"redis:\n\u00a0\u00a0- a\n", "line 2 has a no-break space"},
		{"\u200bnamespace: prod\n", "line 1 has an invisible character (U+200B)"},
		{"```yaml\nnamespace: prod\n```\n", "line 1 is a Markdown code fence"},
		{"namespace: prod\r\n~~~\r\n", "line 2 is a Markdown code fence"},
	} {
		wantFailure(t, []string{"status", "--config", write(t, c.text)}, exit.Usage, c.want)
	}
}

func TestOversizedArgumentsAreRefused(t *testing.T) {
	t.Setenv("REDLOCK_REDIS", "none://")
	wantFailure(t, []string{"status", strings.Repeat("x", 16385)}, exit.Usage, "argument 1 has 16385 bytes")
	wantFailure(t, append([]string{"ui"}, strings.Fields(strings.Repeat("x ", 10_001))...), exit.Usage, "there are 10001 names")
	wantFailure(t, []string{"doctor", "--samples", "1000001"}, exit.Usage, "--samples is 1000001", "at most 1000000")
	wantFailure(t, []string{"run", "x", "--", "echo", strings.Repeat("x", 16385)}, exit.Usage, `"none://"`) // the command may be long
}
