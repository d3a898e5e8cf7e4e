package orlease

import (
	"strings"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
)

// Nothing that Redis contains or refuses may keep a Pod from leading, or spoil its epochs.

var (
	ourKeys       = []string{"lease", "epoch", "term", "timer", "history"}
	damages       = []string{"deleted", "text", "hash", "9223372036854775807", "9223372036854775806", "open:9223372036854775807:99999999999:ab"}
	writeCommands = []string{"SET", "PEXPIRE", "DEL", "PUBLISH", "LPUSH", "LSET"}
)

// damage takes the ending of a key, a space, and one of damages.
func damage(m *miniredis.Miniredis, detail string) {
	ending, how, _ := strings.Cut(detail, " ")
	key := "{" + namespace + "/" + electionName + "}:" + ending
	m.Del(key)
	switch how {
	case "deleted":
	case "hash":
		m.HSet(key, "field", "value")
	default:
		_ = m.Set(key, how)
	}
}

// everyHarm returns each damage of each key, and the refusal of each write.
func everyHarm() (faults []fault) {
	for _, key := range ourKeys {
		for _, how := range damages {
			faults = append(faults, fault{kind: redisDamaged, target: everyPod, detail: key + " " + how})
		}
	}
	for _, command := range writeCommands {
		faults = append(faults, fault{kind: redisRefuses, target: everyPod, detail: command, lasts: 40 * second})
	}
	return faults
}

func TestHarmToRedisDelaysNoLeader(t *testing.T) {
	restart := fault{kind: redisRestart, target: everyPod, at: 5 * second}
	for _, harm := range everyHarm() {
		t.Run(harm.detail, func(t *testing.T) {
			checkGap := func(p plan, limit time.Duration) {
				forEachPhase(t, p, func(h *history) string {
					return unless(len(h.terms) == 2 && h.idle() <= limit, "the next term has not begun within "+limit.String())
				})
			}
			checkGap(day(harm, endLeader(kill, 5*second)), 17*second+second/10)
			if strings.Contains(harm.detail, "922") { // A candidate must not bring such a number back.
				checkGap(day(harm, restart, endLeader(sigterm, 10*second)), second/5)
			}
		})
	}
}
