package bubble

import (
	"context"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/backoff"
)

// Flakiness describes the irregular faults of a network. The zero value has none.
type Flakiness struct {
	// Loss is the share of packets that are lost. TCP sends them again, as on Linux.
	Loss float64
	// MaxDelay bounds the random delay of each message.
	MaxDelay time.Duration
	// Silence is the chance that a message is the first that its connection never delivers.
	Silence float64
	// Stalls are the times in which nothing is delivered.
	Stalls []Stall
}

// Stall is a time, counted from NewFlaky.
type Stall struct{ From, To time.Duration }

// TCP waits this long before it first repeats data, or a SYN. Each further wait is twice as long.
const dataTimeout, synTimeout = 200 * time.Millisecond, time.Second

// Flaky is a network with irregular faults. It is safe for concurrent use.
type Flaky struct {
	t     testing.TB
	begin time.Time

	mu     sync.Mutex
	faults Flakiness
	random *rand.Rand
}

// NewFlaky returns a network whose faults depend on the seed.
func NewFlaky(t testing.TB, faults Flakiness, seed uint64) *Flaky {
	t.Cleanup(func() { time.Sleep(time.Hour) }) // The last messages arrive, and their relays end.
	return &Flaky{t: t, begin: time.Now(), faults: faults, random: rand.New(rand.NewPCG(seed, 5))}
}

// Set replaces the faults. Connections that are silent stay so.
func (f *Flaky) Set(faults Flakiness) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.faults = faults
}

// Client returns a client with the timeouts of package connect. It is closed when the test ends.
func (f *Flaky) Client(server *miniredis.Miniredis, change ...func(*redis.Options)) *redis.Client {
	o := Options(func(ctx context.Context) (net.Conn, error) { return f.dial(ctx, server) })
	o.DialTimeout, o.ReadTimeout, o.ContextTimeoutEnabled, o.DialerRetries = 10*time.Second, 5*time.Second, true, 1
	o.ReadBufferSize, o.WriteBufferSize = 1<<10, 1<<10
	for _, apply := range change {
		apply(o)
	}
	client := redis.NewClient(o)
	f.t.Cleanup(func() { _ = client.Close() })
	return client
}

func (f *Flaky) dial(ctx context.Context, server *miniredis.Miniredis) (net.Conn, error) {
	if !backoff.Sleep(ctx, f.handshakeTime()) {
		return nil, &net.OpError{Op: "dial", Net: "flaky", Err: ctx.Err()}
	}
	link, isSilent := NewLink(server), false
	link.Fate = func(Direction) (time.Time, bool) {
		delay, goesSilent := f.drawMessage()
		if isSilent = isSilent || goesSilent; isSilent {
			delay = 30 * time.Minute
		}
		return time.Now().Add(delay), false
	}
	f.t.Cleanup(link.Break)
	return link.Dial(ctx)
}

func (f *Flaky) handshakeTime() time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	arrives := 1 - f.faults.Loss
	return f.resendTime(1-arrives*arrives, synTimeout)
}

func (f *Flaky) drawMessage() (delay time.Duration, goesSilent bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	const latency = 200 * time.Microsecond
	delay = latency + f.resendTime(f.faults.Loss, dataTimeout) + time.Duration(f.random.Int64N(int64(f.faults.MaxDelay)+1))
	now := time.Since(f.begin)
	for _, s := range f.faults.Stalls {
		if s.From <= now+delay && now+delay < s.To {
			delay = s.To - now
		}
	}
	return delay, f.random.Float64() < f.faults.Silence
}

// resendTime returns how long TCP needs to get a packet through. The caller holds f.mu.
func (f *Flaky) resendTime(loss float64, timeout time.Duration) (total time.Duration) {
	for ; total < time.Minute && f.random.Float64() < loss; timeout *= 2 {
		total += timeout
	}
	return total
}
