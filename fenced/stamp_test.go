package fenced

import (
	"fmt"
	"maps"
	"strings"
	"testing"
)

// stampOf returns the annotations of a stamp. Empty records are left out, as an earlier version leaves them out.
func stampOf(epoch, election, records string) map[string]string {
	annotations := map[string]string{DefaultAnnotation: epoch, DefaultAnnotation + "-of": election}
	if records != "" {
		annotations[DefaultAnnotation+"-by"] = records
	}
	return annotations
}

func TestTermIsComparedWithItsOwnElection(t *testing.T) {
	own := stampOf("5", "ns/a", `{"ns/a":"5"}`)
	for name, c := range map[string]struct {
		stored, next map[string]string
		later        uint64
	}{
		"no stamp":                     {nil, own, 0},
		"an earlier term":              {stampOf("4", "ns/a", `{"ns/a":"4"}`), own, 0},
		"the same term":                {own, own, 0},
		"a later term":                 {stampOf("6", "ns/a", `{"ns/a":"6"}`), nil, 6},
		"a later term without records": {stampOf("6", "ns/a", ""), nil, 6},
		"a later term over our record": {stampOf("6", "ns/a", `{"ns/a":"5"}`), nil, 6},
		"a lowered epoch":              {stampOf("4", "ns/a", `{"ns/a":"6"}`), nil, 6},
		"an unknown election":          {map[string]string{DefaultAnnotation: "6"}, nil, 6},
		"a higher election":            {stampOf("9", "ns/b", `{"ns/b":"9"}`), stampOf("9", "ns/b", `{"ns/a":"5","ns/b":"9"}`), 0},
		"a lower election":             {stampOf("2", "ns/b", `{"ns/b":"2"}`), stampOf("5", "ns/a", `{"ns/a":"5","ns/b":"2"}`), 0},
		"an election without records":  {stampOf("9", "ns/b", ""), stampOf("9", "ns/b", `{"ns/a":"5","ns/b":"9*"}`), 0},
		"a later term under another":   {stampOf("9", "ns/b", `{"ns/a":"6*","ns/b":"9"}`), nil, 6},
		"a reset":                      {stampOf("", "reset-6", `{"ns/a":"6"}`), own, 0},
		"no number":                    {stampOf("x", "ns/a", ""), own, 0},
		"the highest epoch":            {stampOf("9223372036854775807", "ns/a", ""), nil, 1<<63 - 1},
		"a number above it":            {stampOf("9223372036854775808", "ns/a", ""), own, 0},
		"damaged records":              {stampOf("6", "ns/a", `["`), nil, 6},
		"null as records":              {stampOf("4", "ns/a", "null"), own, 0},
	} {
		next, later := Fence{}.keys().judge(c.stored, term{epoch: 5, election: "ns/a"})
		if !maps.Equal(next, c.next) || later != c.later {
			t.Errorf("over %s: %v and epoch %d, want %v and epoch %d", name, next, later, c.next, c.later)
		}
	}
}

func TestTermWithoutAnElectionIsComparedWithAll(t *testing.T) {
	if _, later := (Fence{}).keys().judge(stampOf("9", "ns/b", `{"ns/b":"9"}`), term{epoch: 5}); later != 9 {
		t.Errorf("the later epoch is %d, want 9", later)
	}
}

func TestStampRecordsABoundedNumberOfElections(t *testing.T) {
	var s stamp
	for i := range 2 * maxRecords {
		s = s.after(term{epoch: uint64(10 + i), election: fmt.Sprint("ns/", i)})
	}
	s = s.after(term{epoch: 1, election: "ns/last"})
	if len(s.records) != maxRecords || s.lastEpoch("ns/last") != 1 || s.lastEpoch(s.election) != s.epoch {
		t.Errorf("the stamp has %d records, want %d with the last writer and the highest: %v", len(s.records), maxRecords, s)
	}
}

func TestLongAnnotationGetsOnlyTheEpoch(t *testing.T) {
	key := "example.com/" + strings.Repeat("e", 61)
	if next, _ := (Fence{Annotation: key}).keys().judge(nil, term{epoch: 5}); !maps.Equal(next, map[string]string{key: "5"}) {
		t.Errorf("the stamp is %v", next)
	}
}
