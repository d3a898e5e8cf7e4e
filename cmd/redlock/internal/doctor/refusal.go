package doctor

import (
	"errors"
	"fmt"
	"strings"

	"github.com/redis/go-redis/v9"
)

// isRefusal reports whether err is an answer of Redis, and not a failure of the connection.
func isRefusal(err error) bool { return errors.As(err, new(redis.Error)) }

// lacksRight reports whether Redis has refused because the ACL does not give the user a right.
func lacksRight(err error) bool { return redis.HasErrorPrefix(err, "NOPERM") }

// lacksCommand reports whether the server refuses a command to every user. Services say that in many ways, but all with the code
// ERR. A server that refuses everything for now has another code, such as BUSY or WRONGPASS, unless it is full.
func lacksCommand(err error) bool {
	return isRefusal(err) && strings.HasPrefix(err.Error(), "ERR ") && !redis.HasErrorPrefix(err, "max number of clients")
}

// explainRefusal says why a question was not answered, and names the rule for it if one helps.
func explainRefusal(err error, command, rule string) string {
	switch {
	case lacksRight(err):
		return fmt.Sprintf("(it says %q; the Redis user needs %s)", err, rule)
	case lacksCommand(err):
		return fmt.Sprintf("(it has no %s, as on many managed services)", command)
	default:
		return fmt.Sprintf("(it says %q)", err)
	}
}
