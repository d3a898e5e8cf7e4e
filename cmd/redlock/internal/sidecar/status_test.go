package sidecar

import (
	"context"
	"testing"

	"github.com/ndyakov/go-redlock/election"
)

func TestBoardHasATermExactlyIfItHasAnnouncedIt(t *testing.T) {
	b := newBoard("a", false)
	_, changes, _ := b.follow(program)
	work, stop := context.WithCancel(t.Context())
	defer stop()

	first := b.lead(work, election.Leader{Identity: "a", Epoch: 1})
	if st, latest := <-changes, b.latestTerm(); st.State != Leading || latest != first || latest.epoch != st.Epoch {
		t.Fatalf("it announces %+v, and has the term %+v", st, latest)
	}

	stop()
	if second := b.lead(work, election.Leader{Identity: "a", Epoch: 2}); second != nil || b.latestTerm() != first || len(changes) != 0 {
		t.Errorf("a term that has ended already becomes %+v, with %d events", second, len(changes))
	}
}
