package orlease

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/kubelet"
	"github.com/ndyakov/go-redlock/resourcelock"
)

func init() {
	enterContainer = func(p *process, cfg *resourcelock.Config) (leave func()) {
		cfg.ProofOfDeath = true
		return kubelet.Start(cfg.Manager, p.index, p.count)
	}
}

// crashDay is day for Pods with a proof of death. The kubelet starts a container again after half a second.
func crashDay(pods int, faults ...fault) plan {
	p := day(faults...)
	p.pods = p.pods[:pods]
	for i := range p.pods {
		p.pods[i].hasProof = true
	}
	return p
}

func crash(at time.Duration) fault {
	return fault{kind: kill, target: leader, at: at, lasts: second / 2}
}

// takeover returns the term that follows the first one, and the time from the second start of the first leader's container to it.
func (h *history) takeover() (next *life, afterStart time.Duration) {
	terms := h.termsIn(0)
	restarted := h.lives[slices.IndexFunc(h.lives, func(l *life) bool { return l.index == terms[0].index && l.count == 1 })]
	return terms[1], terms[1].works.from - restarted.runs.from
}

func TestLeaderFollowsACrashWithinHalfASecond(t *testing.T) {
	isLate := func(p *plan) { // so that the first lock delay is over
		for i := range p.faults {
			p.faults[i].at += time.Minute
		}
	}
	stores := map[string]func(*plan){
		"OrLease":                  func(*plan) {},
		"OrLease, with Redlock":    func(p *plan) { p.nodes = 3 },
		"OrLease, without manager": func(p *plan) { p.bare = true },
		"Redis alone":              func(p *plan) { p.stores = redisAlone },
		"Redlock alone":            func(p *plan) { p.stores, p.nodes = redisAlone, 3 },
		"AddressTTL":               func(p *plan) { p.stores, p.addressTTL = redisAlone, 30*second; isLate(p) },
		"AndLease":                 func(p *plan) { p.stores = andLease },
	}
	for name, change := range stores {
		for pods := 1; pods <= 2; pods++ {
			t.Run(fmt.Sprintf("%s, %d Pods", name, pods), func(t *testing.T) {
				p := crashDay(pods, crash(0)).with(change)
				forEachPhase(t, p, func(h *history) string {
					next, took := h.takeover()
					switch {
					case took > second/2:
						return fmt.Sprintf("%s leads %v after the start", next.name, took)
					case pods == 2 && p.stores != andLease && next.index == h.termsIn(0)[0].index:
						return "the Pod that has crashed does not yield"
					}
					return ""
				})
			})
		}
	}
}

func TestLeaderFollowsACrashWithinHalfASecondWhateverRedisDoes(t *testing.T) {
	for name, f := range map[string]fault{
		"it is away":            {kind: redisAway, target: everyPod, at: -10 * second, lasts: 30 * second},
		"it is silent":          {kind: redisSilent, target: everyPod, at: -10 * second, lasts: 30 * second},
		"it goes with the node": {kind: redisRestart, target: everyPod, lasts: 5 * second},
		"it is back empty":      {kind: redisRestart, target: everyPod, lasts: second / 10},
		"it is away briefly":    {kind: redisAway, target: everyPod, lasts: 2 * second},
	} {
		for pods := 1; pods <= 2; pods++ {
			t.Run(fmt.Sprintf("%s, %d Pods", name, pods), func(t *testing.T) {
				// The outage of the API server shows that the next term has got its copy.
				outage := fault{kind: apiAway, target: everyPod, at: f.at + f.lasts + 8*second, lasts: 40 * second}
				forEachPhase(t, crashDay(pods, f, crash(0), outage), func(h *history) string {
					if next, took := h.takeover(); took > second/2 || len(h.termsIn(0)) != 2 {
						return fmt.Sprintf("%s leads %v after the start, and there are %d terms", next.name, took, len(h.termsIn(0)))
					}
					return ""
				})
			})
		}
	}
}

// All Pods of the simulation have one name, as after a forced deletion.
func TestPodWithTheNameOfTheLeaderHasNoProof(t *testing.T) {
	for _, stores := range []stores{orLease, andLease, redisAlone} {
		p := crashDay(2, fault{kind: kill, target: oneFollower, lasts: second}).with(func(p *plan) { p.stores = stores })
		forEachPhase(t, p, func(h *history) string {
			if terms := h.termsIn(0); len(terms) != 1 {
				return fmt.Sprintf("there are %d terms", len(terms))
			}
			return ""
		})
	}
}

func TestCrashOfALeaderWithoutProofCostsWhatItDid(t *testing.T) {
	p := crashDay(1, crash(0)).with(func(p *plan) { p.pods[0].hasProof = false })
	forEachPhase(t, p, func(h *history) string {
		if _, took := h.takeover(); took < leaseDuration-retryPeriod-second {
			return fmt.Sprint("the next term begins after ", took)
		}
		return ""
	})
}
