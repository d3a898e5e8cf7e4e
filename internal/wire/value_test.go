package wire

import (
	"regexp"
	"strings"
	"testing"
)

func TestTokensAre40HexCharactersAndFresh(t *testing.T) {
	seen := make(map[string]bool)
	for range 1000 {
		token := NewToken()
		if !regexp.MustCompile(`^[0-9a-f]{40}$`).MatchString(token) {
			t.Fatalf("token %q", token)
		}
		if seen[token] {
			t.Fatalf("token %q twice", token)
		}
		seen[token] = true
	}
}

func TestStoredValues(t *testing.T) {
	token := strings.Repeat("ab", 20)
	for _, c := range []struct {
		value    string
		fence    uint64
		metadata string
		token    string
	}{
		{token, 0, "", token},
		{Value{Form: Full, Token: token, Fence: 7, Metadata: ""}.Encode(), 7, "", token},
		{Value{Form: Full, Token: token, Fence: 1<<60 + 1, Metadata: "a:b:c"}.Encode(), 1<<60 + 1, "a:b:c", token},
		{Value{Form: Full, Token: token, Fence: 0, Metadata: `{"x":1}`}.Encode(), 0, `{"x":1}`, token},
		{"another client's token", 0, "", "another client's token"},
		{token + ":x:meta", 0, "", token},
		{token + ":5", 0, "", token},
		{"", 0, "", ""},
	} {
		v := Decode(c.value)
		if v.Fence != c.fence || v.Metadata != c.metadata || v.Token != c.token {
			t.Errorf("value %q reads as token %q, fence %d, metadata %q", c.value, v.Token, v.Fence, v.Metadata)
		}
	}
	if v := (Value{Token: token}).Encode(); v != token {
		t.Errorf("a bare lease is stored as %q, want the token alone", v)
	}
}
