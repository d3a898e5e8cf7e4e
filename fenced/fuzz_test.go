package fenced

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"testing"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	kubejson "k8s.io/apimachinery/pkg/util/json"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

func FuzzWriteFencesEarlierTermsOverAnyStamp(f *testing.F) {
	f.Add("", "", "", uint32(5))
	f.Add("9", "ns/b", `{"ns/a":"4*","ns/b":"9"}`, uint32(5))
	f.Add("4", "reset-4", `{"":"3","ns/a":7}`, uint32(1))
	f.Fuzz(func(t *testing.T, epoch, election, records string, number uint32) {
		k, stored := Fence{}.keys(), stampOf(epoch, election, records)
		former, writer := term{epoch: uint64(number), election: "ns/a"}, term{epoch: uint64(number) + 1, election: "ns/a"}
		next, later := k.judge(stored, writer)
		if later != 0 {
			if later <= writer.epoch {
				t.Errorf("over %v, epoch %d is refused because of epoch %d", stored, writer.epoch, later)
			}
			return
		}
		if k.parse(next).epoch < max(k.parse(stored).epoch, writer.epoch) {
			t.Errorf("the epoch falls from %v to %v", stored, next)
		}
		if _, later := k.judge(next, writer); later != 0 {
			t.Errorf("the writer is refused by its own stamp %v", next)
		}
		if _, later := k.judge(next, former); later == 0 {
			t.Errorf("epoch %d may write over %v", former.epoch, next)
		}
	})
}

const storedObject = `{"metadata":{"resourceVersion":"7","annotations":{"a":"b"}},"data":{"c":"d"}}`

// applyPatch uses the library of the API server. It fails unless the result is an object with metadata.
func applyPatch(kind types.PatchType, patch []byte) (annotations map[string]string, data string, err error) {
	defer func() {
		if recover() != nil { // The library panics at some invalid patches.
			err = jsonpatch.ErrInvalid
		}
	}()
	var result []byte
	if kind == types.MergePatchType {
		result, err = jsonpatch.MergePatch([]byte(storedObject), patch)
	} else if steps, invalid := jsonpatch.DecodePatch(patch); invalid != nil {
		err = invalid
	} else {
		result, err = steps.Apply([]byte(storedObject))
	}
	var patched corev1.ConfigMap
	var whole object
	if err != nil || kubejson.Unmarshal(result, &patched) != nil || kubejson.Unmarshal(result, &whole) != nil {
		return nil, "", jsonpatch.ErrInvalid
	}
	if !bytes.HasPrefix(whole["metadata"], []byte("{")) {
		return nil, "", jsonpatch.ErrInvalid
	}
	return patched.Annotations, string(encode(patched.Data)), nil
}

// hasMiscasedStep reports whether a step has a key such as "Op", which a fenced client reads and the server ignores.
func hasMiscasedStep(patch string) bool {
	var exact, lenient jsonPatch
	_ = json.Unmarshal([]byte(patch), &lenient)
	return kubejson.Unmarshal([]byte(patch), &exact) != nil || !bytes.Equal(encode(exact), encode(lenient))
}

// copiesOverAnnotations reports whether a step replaces the annotations with another part of the object.
func copiesOverAnnotations(patch string) bool {
	steps, _ := parseJSONPatch([]byte(patch))
	return slices.ContainsFunc(steps, func(s step) bool {
		return (s.Op == "copy" || s.Op == "move") && (s.Path == annotationsPath || s.Path == "/metadata")
	})
}

func FuzzPatchKeepsItsEffectAndLeavesTheStamp(f *testing.F) {
	for _, patch := range []string{`{"data":{"c":null,"e":"f"}}`, `{"metadata":{"annotations":null}}`, `{"metadata":{"annotations":{"a":"x"}}}`} {
		f.Add(false, patch)
	}
	for _, patch := range []string{
		`[{"op":"test","path":"/data/c","value":"d"},{"op":"replace","path":"/data/c","value":"e"}]`,
		`[{"op":"remove","path":"/metadata/annotations"}]`, `[{"op":"add","path":"/metadata","value":{"annotations":{"x":"y"}}}]`,
		`[{"op":"move","from":"/metadata/annotations","path":"/data"}]`, `[{"op":"copy","from":"/data","path":"/metadata/annotations"}]`,
		`[{"op":"add","path":"/metadata","value":{"Annotations":{"x":"y"}}}]`,
		`[{"op":"copy","from":"/","path":"/metadata/annotations"}]`, `[{"op":"remove","path":"0/metadata/annotations"}]`,
	} {
		f.Add(true, patch)
	}
	at := condition{stamp: stampOf("5", "ns/a", `{"ns/a":"5"}`)}
	at.version, at.annotations = "7", map[string]string{"a": "b"}
	f.Fuzz(func(t *testing.T, isList bool, patch string) {
		kind := map[bool]types.PatchType{false: types.MergePatchType, true: types.JSONPatchType}[isList]
		wantAnnotations, wantData, err := applyPatch(kind, []byte(patch))
		parsed, invalid := parsePatch(client.RawPatch(kind, []byte(patch)), nil)
		if err != nil || invalid != nil || isList && hasMiscasedStep(patch) {
			return
		}
		sent, err := parsed.with(at).Data(nil)
		must.Succeed(t, err)
		annotations, data, err := applyPatch(kind, sent)
		if err != nil && wantAnnotations == nil && copiesOverAnnotations(patch) {
			return // The client cannot know that the source is missing. Nothing is written.
		}
		want := map[string]string{}
		maps.Copy(want, wantAnnotations)
		maps.Copy(want, at.stamp)
		if err != nil || !maps.Equal(annotations, want) || data != wantData {
			t.Errorf("%s is sent as %s, which gives %v, %s and the error %v; want %v and %s", patch, sent, annotations, data, err, want, wantData)
		}
	})
}
