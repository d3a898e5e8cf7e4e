package fenced

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
)

const (
	// maxRecords bounds the elections that a stamp records, because Kubernetes limits the size of annotations.
	maxRecords = 256

	// inherited ends the record of an epoch that a client wrote without a record, as those before stored format 15 do. The policy takes
	// a lower epoch with an exact record for a rollback. Without this mark, it would let that client's late writes pass too.
	inherited = "*"
)

// stamp says which terms have written an object. Its stored form is in
// https://github.com/ndyakov/go-redlock/blob/main/docs/design/formats.md#on-kubernetes-objects.
type stamp struct {
	epoch    uint64            // This is the highest epoch of all elections, so that it never falls and every policy accepts it.
	election string            // The highest epoch belongs to this election. An unknown election is "".
	records  map[string]string // Each election that has written has its last epoch here.
}

// lastEpoch returns the epoch that a term of this election must reach to write. An unknown election may be any election.
func (s stamp) lastEpoch(election string) (last uint64) {
	for name, record := range s.records {
		if name == election || name == "" || election == "" {
			last = max(last, recordedEpoch(record))
		}
	}
	return last
}

// after returns the stamp after a write of t.
func (s stamp) after(t term) stamp {
	records := map[string]string{}
	maps.Copy(records, s.records)
	records[t.election] = strconv.FormatUint(t.epoch, 10)
	if len(records) > maxRecords {
		others := slices.DeleteFunc(slices.Sorted(maps.Keys(records)), func(name string) bool { return name == t.election })
		delete(records, slices.MinFunc(others, func(a, b string) int {
			return cmp.Compare(recordedEpoch(records[a]), recordedEpoch(records[b]))
		}))
	}
	if t.epoch > s.epoch {
		return stamp{t.epoch, t.election, records}
	}
	return stamp{s.epoch, s.election, records}
}

func recordedEpoch(record string) uint64 { return parseEpoch(strings.TrimSuffix(record, inherited)) }

// parseEpoch returns 0 for a text that is no epoch, so such a text can be overwritten. Redis counts to 2^63-1.
func parseEpoch(text string) uint64 {
	epoch, err := strconv.ParseUint(text, 10, 63)
	if err != nil {
		return 0
	}
	return epoch
}

// keys are the annotations for the three fields of a stamp.
type keys struct {
	epoch, election, records string
	hasElections             bool // It is false if Fence.Annotation is too long for a suffix. Then a stamp has only the epoch.
}

func (f Fence) keys() keys {
	k := keys{epoch: f.annotation(), election: f.annotation() + "-of", records: f.annotation() + "-by"}
	k.hasElections = len(validation.IsQualifiedName(k.election)) == 0
	return k
}

// judge decides whether t may write an object that has the stored annotations. It returns the stamp that the write must leave, or
// else the epoch of the later term that has written.
func (k keys) judge(stored map[string]string, t term) (next map[string]string, later uint64) {
	s := k.parse(stored)
	if last := s.lastEpoch(t.election); last > t.epoch {
		return nil, last
	}
	return k.format(s.after(t)), 0
}

func (k keys) parse(annotations map[string]string) stamp {
	s := stamp{epoch: parseEpoch(annotations[k.epoch])}
	if s.epoch == 0 { // An object without an epoch has been reset, whatever the other annotations say.
		return s
	}
	if name := annotations[k.election]; strings.Contains(name, "/") { // A reset may have left "reset-57" here.
		s.election = name
	}
	if err := json.Unmarshal([]byte(annotations[k.records]), &s.records); err != nil || s.records == nil {
		s.records = map[string]string{}
	}
	if s.epoch > recordedEpoch(s.records[s.election]) {
		s.records[s.election] = strconv.FormatUint(s.epoch, 10) + inherited
	}
	return s
}

func (k keys) format(s stamp) map[string]string {
	annotations := map[string]string{k.epoch: strconv.FormatUint(s.epoch, 10)}
	if k.hasElections {
		annotations[k.election] = s.election
		annotations[k.records] = string(encode(s.records))
	}
	return annotations
}

// pick returns the annotations that belong to the stamp.
func (k keys) pick(annotations map[string]string) map[string]string {
	picked := map[string]string{}
	for _, key := range []string{k.epoch, k.election, k.records} {
		if value, ok := annotations[key]; ok {
			picked[key] = value
		}
	}
	return picked
}

// set replaces the stamp of obj, and nil removes it. The former map of annotations stays as it is, because a cache may own it.
func (k keys) set(obj metav1.Object, stamp map[string]string) {
	annotations := map[string]string{}
	given, _ := annotationsOf(obj) // Each write has checked them.
	maps.Copy(annotations, given)
	for key := range k.pick(annotations) {
		delete(annotations, key)
	}
	maps.Copy(annotations, stamp)
	if len(annotations) == 0 {
		annotations = nil
	}
	detach(obj)
	obj.SetAnnotations(annotations)
}
