package fenced

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	kubejson "k8s.io/apimachinery/pkg/util/json"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	annotationsPath = "/metadata/annotations"
	versionPath     = "/metadata/resourceVersion"
)

// escapeKey makes a key a part of a path: https://www.rfc-editor.org/rfc/rfc6901#section-3.
var escapeKey = strings.NewReplacer("~", "~0", "/", "~1").Replace

// jsonPatch is a list of steps: https://www.rfc-editor.org/rfc/rfc6902.
type jsonPatch []step

type step struct {
	Op    string          `json:"op"`
	Path  string          `json:"path"`
	From  string          `json:"from,omitempty"`
	Value json.RawMessage `json:"value,omitempty"`
}

// parseJSONPatch accepts "Op" for "op", as a Go struct without tags has it. The server gets the steps as they were read here.
func parseJSONPatch(data []byte) (p jsonPatch, err error) {
	err = json.Unmarshal(data, &p)
	for i, s := range p {
		p[i].Path, p[i].From = fromFirstSlash(s.Path), fromFirstSlash(s.From)
	}
	return p, err
}

// fromFirstSlash drops the text before the first slash of a path, which the server ignores.
func fromFirstSlash(path string) string { return path[max(strings.Index(path, "/"), 0):] }

// describe takes a version that the patch sets as required. The server checks a version that the patch only tests.
func (p jsonPatch) describe() (w write) {
	for _, s := range p {
		if metadata, ok := s.newMetadata(); ok {
			w.version = metadata.ResourceVersion
		}
		if s.Path == versionPath && s.Op != "test" {
			w.version = s.text()
		}
	}
	return w
}

// with appends steps for the stamp and the version, so that no step of the caller can undo them.
func (p jsonPatch) with(at condition) client.Patch {
	var steps jsonPatch
	hasAnnotations, keepsAnnotations := len(at.annotations) > 0, true
	for _, s := range p {
		switch {
		case s.Op != "test":
			hasAnnotations = s.leavesAnnotations(hasAnnotations)
			keepsAnnotations = keepsAnnotations && !s.touchesAnnotations()
		case s.Path == versionPath && s.text() == at.judged: // Only our own patch has changed the version since.
			s.Value = encode(at.version)
		case s.Path == annotationsPath && keepsAnnotations:
			s.Value = withStoredStamp(s.Value, at)
		}
		steps = append(steps, s)
	}
	if !keepsAnnotations || !at.isStamped() { // Otherwise the target may be a scale, which has no annotations.
		if !hasAnnotations {
			steps = append(steps, step{Op: "add", Path: annotationsPath, Value: encode(object{})})
		}
		for _, key := range slices.Sorted(maps.Keys(at.stamp)) {
			steps = append(steps, step{Op: "add", Path: annotationsPath + "/" + escapeKey(key), Value: encode(at.stamp[key])})
		}
	}
	// The server reports another version as a conflict after "add", but as an invalid patch after "test".
	steps = append(steps, step{Op: "add", Path: versionPath, Value: encode(at.version)})
	return client.RawPatch(types.JSONPatchType, encode(steps))
}

// withStoredStamp adds the stored stamp to the annotations that a step expects, because the caller may not have seen it.
func withStoredStamp(expected json.RawMessage, at condition) json.RawMessage {
	stored := maps.Clone(at.annotations)
	maps.DeleteFunc(stored, func(key, _ string) bool {
		_, isOfStamp := at.stamp[key]
		return !isOfStamp
	})
	var annotations object
	if err := json.Unmarshal(expected, &annotations); err != nil || len(stored) == 0 {
		return expected
	}
	return encode(annotations.withStrings(stored))
}

// text returns the value of s if that is a string.
func (s step) text() (text string) {
	_ = json.Unmarshal(s.Value, &text)
	return text
}

// newMetadata returns the metadata with which s replaces all of the stored metadata, if it does so. Like the server, it tells
// "annotations" from "Annotations".
func (s step) newMetadata() (metav1.ObjectMeta, bool) {
	var whole metav1.PartialObjectMetadata
	var err error
	switch {
	case s.Op != "add" && s.Op != "replace":
		return whole.ObjectMeta, false
	case s.Path == "":
		err = kubejson.Unmarshal(s.Value, &whole)
	case s.Path == "/metadata":
		err = kubejson.Unmarshal(s.Value, &whole.ObjectMeta)
	default:
		return whole.ObjectMeta, false
	}
	return whole.ObjectMeta, err == nil
}

func (s step) touchesAnnotations() bool {
	_, replacesMetadata := s.newMetadata()
	return replacesMetadata || strings.HasPrefix(s.Path, annotationsPath) || strings.HasPrefix(s.From, annotationsPath)
}

// leavesAnnotations reports whether the object has a map of annotations after s. A step can add a key only to a map that exists.
func (s step) leavesAnnotations(hadAnnotations bool) bool {
	if metadata, ok := s.newMetadata(); ok {
		return metadata.Annotations != nil
	}
	switch {
	case s.Path == annotationsPath:
		return s.Op != "remove" && string(s.Value) != null
	case s.From == annotationsPath && s.Op == "move":
		return false
	default:
		return hadAnnotations
	}
}
