package transport

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/wire"
)

var (
	errLost = errors.New("connection reset")
	errDial = &net.OpError{Op: "dial", Err: errors.New("connection refused")}
)

func TestWhatAnErrorProves(t *testing.T) {
	for _, c := range []struct {
		err         error
		NotExecuted bool
		permanent   bool
	}{
		{errDial, true, false},
		{errLost, false, false},
		{&net.OpError{Op: "read", Err: errLost}, false, false},
		{context.DeadlineExceeded, false, false},
		{errQueuedTooLong, true, false},
		{redis.ErrPoolTimeout, true, false},
		{redis.ErrClosed, true, true},
		{replyError("WRONGTYPE Operation against a key"), true, true},
		{replyError("NOAUTH Authentication required."), true, false},
		{replyError("WRONGPASS invalid username-password pair or user is disabled."), true, false},
		{replyError("NOPERM this user has no permissions"), true, true},
		{replyError("MOVED 42 127.0.0.1:7001"), true, true},
		{replyError("ERR unknown command 'EVALSHA', with args beginning with: "), true, true},
		{replyError("LOADING Redis is loading the dataset in memory"), true, false},
		{replyError("READONLY You can't write against a read only replica."), true, false},
		{replyError("BUSY Redis is busy running a script."), true, false},
		{replyError("UNKILLABLE Sorry the script already executed write commands"), false, false},
		{replyError("upstream failure"), false, false},         // a proxy, for a command that still runs
		{replyError("ERR Connection timed out"), false, false}, // another
		{replyError("NOREPLICAS Not enough good replicas to write."), true, false},
		{replyError(wire.BadCounter + " the counter is odd"), true, true},
	} {
		if NotExecuted(c.err) != c.NotExecuted || IsPermanent(c.err) != c.permanent {
			t.Errorf("%v: notExecuted %v, permanent %v; want %v, %v", c.err,
				NotExecuted(c.err), IsPermanent(c.err), c.NotExecuted, c.permanent)
		}
	}
}

func TestTokensAreRemovedFromServerErrors(t *testing.T) {
	token := wire.NewToken()
	for _, quoted := range []string{token, token[:12]} { // servers cut long arguments
		err := withoutToken(replyError("ERR unknown command 'EVALSHA', with args beginning with: '"+quoted+"'"), token+":7:meta")
		if !IsReply(err) || strings.Contains(err.Error(), quoted) || !strings.Contains(err.Error(), "unknown command") {
			t.Errorf("error is %q", err)
		}
	}
	if err := withoutToken(errLost, token); err != errLost {
		t.Errorf("an error without a token became %v", err)
	}
}
