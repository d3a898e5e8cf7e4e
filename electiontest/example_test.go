package electiontest_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/electiontest"
	"github.com/ndyakov/go-redlock/redlock"
)

// runImporter is the code under test.
func runImporter(ctx context.Context, leases *redlock.Manager) error {
	return election.Lead(ctx, election.Config{Manager: leases, Name: "importer"}, func(ctx context.Context) error {
		<-ctx.Done() // the work, until the term ends
		return nil
	})
}

func testImporterStopsWithoutRedis(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // in the bubble, the default durations take no time
		redis := electiontest.New(t)
		ended := make(chan error)
		go func() { ended <- runImporter(t.Context(), redis.Manager) }()
		redis.AwaitLeader("", "importer")

		redis.Cut() // or LoseLease, or LetAnotherLead
		if err := <-ended; !errors.Is(err, election.ErrLost) {
			t.Errorf("the importer ended with %v, want a lost term", err)
		}
	})
}

// A test cuts a leader off from Redis, and checks that its work stops.
func Example() {
	// An Example has no *testing.T. In your package, name this function TestImporterStopsWithoutRedis.
	_ = testImporterStopsWithoutRedis
}
