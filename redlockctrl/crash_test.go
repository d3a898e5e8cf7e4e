package redlockctrl

import (
	"flag"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/testkit/kubelet"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

// enterInstance lets the managers that are built from now on run in this instance of one container.
func enterInstance(t *testing.T, instance int) {
	before := candidate.MountInfo
	t.Cleanup(func() { candidate.MountInfo = before })
	candidate.MountInfo = func(*redlock.Manager) string { return kubelet.MountInfo(1, instance) }
}

func TestTermOfACrashedLeaderIsEndedUnlessTheFlagTurnsThatOff(t *testing.T) {
	for args, want := range map[string]redlock.EndReason{
		"":                                    redlock.EndCrashed,
		"--leader-elect-redis-proof-of-death": redlock.EndCrashed,
		"--leader-elect-redis-proof-of-death=false": redlock.EndExpired,
	} {
		t.Run(fmt.Sprintf("%q", args), func(t *testing.T) {
			s, o := redistest.Start(t), options()
			m, err := redlock.NewSingle(s.Client(), redlock.Config{OperationTimeout: redistest.OperationTimeout})
			if err != nil {
				t.Fatal(err)
			}
			defer m.Close()
			enterInstance(t, 1)
			dead, _ := candidate.New(candidate.Config{Manager: m, Namespace: o.LeaderElectionNamespace, Name: o.LeaderElectionID, ProofOfDeath: true})
			lasts := map[redlock.EndReason]time.Duration{redlock.EndCrashed: time.Hour, redlock.EndExpired: time.Second}[want]
			if _, err := dead.Acquire(t.Context(), candidate.Attempt{LeaseDuration: lasts}); err != nil {
				t.Fatal(err)
			}

			enterInstance(t, 2)
			var c Config
			flags := flag.NewFlagSet("", flag.ContinueOnError)
			c.Durable = true
			if c.BindFlags(flags); flags.Parse(strings.Fields(args)) != nil {
				t.Fatal("the flag is refused")
			}
			next := newReplica(t, s, c).start()
			receive(t, next.Elected())
			terms, err := election.History(t.Context(), m, o.LeaderElectionNamespace, o.LeaderElectionID)
			if err != nil || len(terms) != 2 || terms[0].Reason != want {
				t.Errorf("the history is %+v (%v)", terms, err)
			}
			if time.Sleep(100 * time.Millisecond); next.releasedEpoch() != 0 {
				t.Error("the end of the term is reported as a release")
			}
		})
	}
}

func TestWrongValueForTheProofOfDeathIsRefused(t *testing.T) {
	flags := flag.NewFlagSet("", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	new(Config).BindFlags(flags)
	if err := flags.Parse([]string{"--leader-elect-redis-proof-of-death=off"}); err == nil || !strings.Contains(err.Error(), "give true or false") {
		t.Errorf("the error is %v", err)
	}
}
