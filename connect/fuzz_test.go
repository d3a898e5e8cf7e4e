package connect

import (
	"strings"
	"testing"

	"github.com/ndyakov/go-redlock/internal/wire"
)

func FuzzLoginIsJudgedByTheFirstLineOfItsReply(f *testing.F) {
	for _, line := range []string{"%7", "+OK", "-WRONGPASS no", "-NOAUTH", "-" + wire.TooManyClients, "HTTP/1.1 400", "-DENIED", "-"} {
		f.Add(line, "$6\r\nserver\r\n", uint8(0))
		f.Add(line, "-NOAUTH\r\n", uint8(4))
	}
	commands := []string{"hello", "auth", "select", "info", "EVALSHA", ""}
	f.Fuzz(func(t *testing.T, line, rest string, index uint8) {
		command, line := commands[int(index)%len(commands)], line+"\r\n"
		if alone, followed := judgeReply([]byte(line), command), judgeReply([]byte(line+rest), command); alone != followed {
			t.Errorf("the reply %q to %s gives %d, and before %q it gives %d", line, command, alone, rest, followed)
		}
		const password = "tulip4711"
		quoting := "-" + wire.UnknownCommand + line[:len(line)-2] + password + rest + "\r\n"
		if text := errorIn([]byte(quoting), command); strings.Contains(string(text), password) {
			t.Errorf("the reply %q gives the error %q", quoting, text)
		}
	})
}
