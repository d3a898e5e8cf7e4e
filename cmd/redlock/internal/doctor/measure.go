package doctor

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"
)

// measure asks a server for its time repeatedly. It returns false if the server does not answer.
func measure(ctx context.Context, name string, client redis.Cmdable, samples int) (s Server, ok bool) {
	if client.Ping(ctx).Err() != nil { // The first command opens the connection, so it is not measured.
		return s, false
	}
	trips := make([]time.Duration, samples)
	fastest := time.Duration(-1)
	for i := range trips {
		asked := time.Now()
		now, err := client.Time(ctx).Result()
		trip := time.Since(asked)
		if err != nil { // The Redis user may lack the right to TIME.
			asked = time.Now()
			if client.Ping(ctx).Err() != nil {
				return s, false
			}
			trip = time.Since(asked)
		} else if fastest < 0 || trip < fastest { // The fastest trip gives the most precise reading of the clock.
			fastest = trip
			s.Clock = Milliseconds(now.Sub(asked.Add(trip / 2)))
		}
		trips[i] = trip
	}
	slices.Sort(trips)
	s.Name = name
	s.Median, s.P99, s.Slowest = Milliseconds(trips[samples/2]), Milliseconds(trips[samples*99/100]), Milliseconds(trips[samples-1])
	return s, true
}

// findings returns a finding if the latency is too high for the timeout.
func (s Server) findings(timeout time.Duration) []string {
	if time.Duration(s.P99) <= timeout/2 {
		return nil
	}
	return []string{fmt.Sprintf("%s: the p99 latency is %s, and the command timeout is %v: look for slow commands "+
		"(SLOWLOG GET) and forks (INFO persistence), or raise --timeout and redlock.Config.OperationTimeout", s.Name, s.P99, timeout)}
}
