//go:build linux || darwin

package main

import (
	"strings"
	"testing"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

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
