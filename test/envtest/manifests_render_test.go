//go:build envtest

package envtest

import (
	"bytes"
	"errors"
	"io"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/ndyakov/go-redlock/internal/testkit/command"
)

// overlays are the manifests that can be deployed, with their numbers of Redis servers.
var overlays = map[string]int{"single": 1, "or-lease": 1, "redlock": 3}

// manifests are the objects of an overlay.
type manifests []*unstructured.Unstructured

// render renders a folder like kubectl apply -k, with the same tool.
func render(t *testing.T, folder string) manifests {
	t.Helper()
	cmd := command.Go("tool", "-modfile=../../hack/tools/go.mod", "kustomize", "build", folder)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("kustomize build %s: %v\n%s", folder, err, &stderr)
	}
	return decode(t, out)
}

func decode(t *testing.T, data []byte) (all manifests) {
	t.Helper()
	for d := yaml.NewYAMLOrJSONDecoder(bytes.NewReader(data), 4096); ; {
		obj := &unstructured.Unstructured{}
		err := d.Decode(obj)
		if errors.Is(err, io.EOF) {
			return all
		}
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, obj)
	}
}

// ofKind returns the objects of a kind as the type T.
func ofKind[T any](t *testing.T, all manifests, kind string) (found []T) {
	t.Helper()
	for _, obj := range all {
		if obj.GetKind() != kind {
			continue
		}
		var typed T
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(obj.Object, &typed); err != nil {
			t.Fatalf("%s %s: %v", kind, obj.GetName(), err)
		}
		found = append(found, typed)
	}
	if len(found) == 0 {
		t.Fatalf("there is no %s", kind)
	}
	return found
}

// only returns the only object of a kind.
func only[T any](t *testing.T, all manifests, kind string) T {
	t.Helper()
	found := ofKind[T](t, all, kind)
	if len(found) != 1 {
		t.Fatalf("there are %d of kind %s, want 1", len(found), kind)
	}
	return found[0]
}
