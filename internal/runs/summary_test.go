package runs

import (
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/redlock"
)

func TestTermsBeforeForgetBelongToTheFormerJobWhateverTheirClocksSay(t *testing.T) {
	at := time.Date(2026, time.January, 2, 3, 0, 0, 0, time.UTC)
	waiting := LastRun{Created: at, Forgotten: Forgotten{At: at}}
	running := waiting.Begin(at, "web-1", 5, at)
	for _, ahead := range []time.Duration{-time.Second, 0, time.Second} {
		former := redlock.Term{Epoch: 4, Start: at.Add(ahead)}
		if !waiting.isOfFormerJob(former) || !running.isOfFormerJob(former) {
			t.Errorf("with a clock %v ahead, the new job has a term of the former", ahead)
		}
		if running.isOfFormerJob(redlock.Term{Epoch: 5, Start: at.Add(ahead)}) {
			t.Errorf("with a clock %v ahead, the new job lacks its own term", ahead)
		}
	}
}
