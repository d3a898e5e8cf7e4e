package sim

import (
	"context"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/redlock"
)

// TestSecondPrimaryPlans promotes a replica that lags, while the old primary goes on. The other replica, and each candidate, changes
// sides at its own time. Candidates have the default durations, and restart after each term.
func TestSecondPrimaryPlans(t *testing.T) { runSeeds(t, runSecondPrimary) }

func runSecondPrimary(t *testing.T, seed uint64, _ bool) (timeline string, faults []string) {
	const ttl, retry = 15 * time.Second, 2 * time.Second
	r, w := rand.New(rand.NewPCG(seed, 2)), newWorld(plan{seed: seed}, false)
	upTo := func(d time.Duration) time.Duration { return time.Duration(r.Int64N(int64(d))) }
	var primaries [2]*miniredis.Miniredis
	var replicas [2]atomic.Int32
	for i := range primaries {
		primaries[i], _ = bubble.Redis(t)
		newRun(primaries[i], &replicas[i])
	}
	replicas[0].Store(2)
	replicated := upTo(2 * ttl)
	promoted := replicated + upTo(ttl/2)

	ctx, stop := context.WithCancel(t.Context())
	var candidates sync.WaitGroup
	var working atomic.Int32
	var survived atomic.Bool // a term has lasted to its end on the new primary
	var highest atomic.Uint64
	for c, moves := range []time.Duration{promoted, promoted + upTo(3*ttl), time.Hour} {
		var side atomic.Int32
		links, works := [2]*bubble.Link{bubble.NewLink(primaries[0]), bubble.NewLink(primaries[1])}, retry+upTo(3*ttl)
		defer time.AfterFunc(moves+1, func() { side.Store(1); links[0].Cut() }).Stop()
		client := redis.NewClient(bubble.Options(func(ctx context.Context) (net.Conn, error) { return links[side.Load()].Dial(ctx) }))
		defer client.Close()
		m, err := redlock.NewSingle(client, redlock.Config{Volatile: true, ReplicaAcks: 1})
		if err != nil {
			t.Fatal(err)
		}
		defer m.Close()
		work := func(term context.Context) error {
			epoch, _ := election.EpochFrom(term)
			w.note("%d leads on primary %d, epoch %d", c, side.Load(), epoch)
			if n, last := working.Add(1), highest.Swap(epoch); n > 1 || epoch <= last {
				w.judge.report("%d work, and epoch %d follows %d", n, epoch, last)
			}
			defer working.Add(-1)
			if sleep(term, works); term.Err() == nil && side.Load() == 1 && replicas[1].Load() > 0 {
				survived.Store(true)
			}
			return nil
		}
		candidates.Go(func() {
			for ; ctx.Err() == nil; sleep(ctx, time.Second) {
				w.note("%d ends: %v", c, election.Lead(ctx, election.Config{Manager: m, Name: electionName}, work))
			}
		})
	}
	time.Sleep(replicated)
	load := save(primaries[0])
	time.Sleep(promoted - replicated)
	load(primaries[1])
	w.note("there is a second primary")
	time.Sleep(upTo(2 * ttl))
	replicas[0].Store(0)
	time.Sleep(upTo(retry))
	replicas[1].Store(1)
	w.note("it has the replica")
	before := highest.Load()
	if time.Sleep(ttl + retry + 10*time.Millisecond); working.Load() == 0 && highest.Load() == before && !survived.Load() {
		w.judge.report("nobody leads")
	}
	stop()
	candidates.Wait()
	return w.String(), w.judge.found
}
