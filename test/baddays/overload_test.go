//go:build envtest

package baddays

import (
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"time"
)

// overload draws the fate of one request. The status 0 lets the API server have it.
type overload func() (delay time.Duration, status int)

// randomLatency is log-normal with sigma 1: one request in ten takes over 3.6 times the median.
func randomLatency(median time.Duration) overload {
	return func() (time.Duration, int) {
		return time.Duration(float64(median) * math.Exp(rand.NormFloat64())), 0
	}
}

// randomTimeouts fails a share of the requests as the API server does when etcd does not answer.
func randomTimeouts(share float64) overload {
	return func() (time.Duration, int) {
		if rand.Float64() < share {
			return 7 * time.Second, http.StatusInternalServerError
		}
		return 0, 0
	}
}

func (g *gateway) suffer(o overload) (end func()) {
	g.set(func() { g.overload = o })
	return func() { g.set(func() { g.overload = nil }) }
}

// costOfOverload gives each worker an object, and also counts their writes. It has no aftermath,
// because the kubelet may by then keep a replica away for five minutes.
func costOfOverload(o overload) func(*cell) cost {
	return func(c *cell) cost {
		for i := range busyWorkers {
			c.create(fmt.Sprint(periodicObject, "-", i))
		}
		from := time.Now()
		defer c.forBoth(func(r *replica) func() { return r.gateway.suffer(o) })()
		c.pass(10 * time.Minute)
		total := c.costSince(from)
		total.remark = fmt.Sprint(c.history.count(reconciled, from, time.Now()), " writes")
		return total
	}
}
