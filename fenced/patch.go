package fenced

import (
	"encoding/json"
	"fmt"
	"maps"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// parsedPatch is a caller's patch, to which a condition can be added.
type parsedPatch interface {
	// describe returns a write with the fields that depend on the patch.
	describe() write

	// with returns the patch with the version and the stamp of a condition.
	with(condition) client.Patch
}

func parsePatch(patch client.Patch, obj client.Object) (parsedPatch, error) {
	data, err := patch.Data(obj)
	if err != nil {
		return nil, err
	}
	var parsed parsedPatch
	switch patch.Type() {
	case types.JSONPatchType:
		parsed, err = parseJSONPatch(data)
	case types.MergePatchType, types.StrategicMergePatchType, types.ApplyPatchType:
		parsed, err = parseMergePatch(patch.Type(), data)
	default:
		return nil, fmt.Errorf("fenced: the patch has type %q: use a merge patch, a JSON patch or an apply", patch.Type())
	}
	if err != nil {
		return nil, fmt.Errorf("fenced: the patch is not a valid %s: %w", patch.Type(), err)
	}
	return parsed, nil
}

// object is a JSON object whose values pass through unchanged.
type object map[string]json.RawMessage

const null = "null"

// encode returns the JSON of a value that always has one.
func encode[T string | map[string]string | object | jsonPatch](value T) json.RawMessage {
	data, _ := json.Marshal(value)
	return data
}

// withStrings returns a copy of o that also has these values.
func (o object) withStrings(values map[string]string) object {
	copied := object{}
	maps.Copy(copied, o)
	for key, value := range values {
		copied[key] = encode(value)
	}
	return copied
}

// mergePatch is a patch in the shape of the object: a merge patch, a strategic merge patch or an apply.
type mergePatch struct {
	kind                          types.PatchType
	fields, metadata, annotations object
	version                       string
}

func parseMergePatch(kind types.PatchType, data []byte) (p mergePatch, err error) {
	if kind == types.ApplyPatchType {
		if data, err = yaml.ToJSON(data); err != nil {
			return p, err
		}
	}
	p.kind = kind
	if err := json.Unmarshal(data, &p.fields); err != nil {
		return p, err
	}
	if err := decodeField(p.fields, "metadata", &p.metadata); err != nil {
		return p, err
	}
	if err := decodeField(p.metadata, "annotations", &p.annotations); err != nil {
		return p, err
	}
	err = decodeField(p.metadata, "resourceVersion", &p.version)
	return p, err
}

func decodeField[T string | object](o object, name string, into *T) error {
	if o[name] == nil {
		return nil
	}
	if err := json.Unmarshal(o[name], into); err != nil {
		return fmt.Errorf("its field %s: %w", name, err)
	}
	return nil
}

// clearsAnnotations reports whether the patch removes all annotations, as MergeFrom does when the last visible one goes.
func (p mergePatch) clearsAnnotations() bool {
	return p.kind != types.ApplyPatchType && string(p.metadata["annotations"]) == null
}

func (p mergePatch) describe() write {
	return write{version: p.version, needsRead: p.clearsAnnotations(), hasEpoch: !p.clearsAnnotations()}
}

func (p mergePatch) with(at condition) client.Patch {
	annotations := p.annotations.withStrings(at.stamp)
	if p.clearsAnnotations() { // One null for all would remove the stamp too.
		for key := range at.annotations {
			if annotations[key] == nil {
				annotations[key] = json.RawMessage(null)
			}
		}
	}
	fields, metadata := object{}, object{}
	maps.Copy(fields, p.fields)
	maps.Copy(metadata, p.metadata)
	if len(annotations) > 0 {
		metadata["annotations"] = encode(annotations)
	}
	if at.version != "" {
		metadata["resourceVersion"] = encode(at.version)
	}
	fields["metadata"] = encode(metadata)
	return client.RawPatch(p.kind, encode(fields))
}
