package fenced

import (
	"encoding/json"
	"fmt"
	"maps"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
)

// This file keeps our changes to the metadata out of what the caller still owns.

// detach lets us change the metadata of an unstructured object. A cache or a copy of the object's struct may share its maps.
func detach(obj metav1.Object) {
	u, ok := obj.(runtime.Unstructured)
	if !ok {
		return
	}
	content := maps.Clone(u.UnstructuredContent())
	if metadata, ok := content["metadata"].(map[string]any); ok {
		content["metadata"] = maps.Clone(metadata)
	}
	u.SetUnstructuredContent(content)
}

// saveMetadata returns a function that takes our stamp and our version out of obj again.
func saveMetadata(obj metav1.Object) (restore func()) {
	if u, ok := obj.(runtime.Unstructured); ok {
		content := u.UnstructuredContent()
		return func() { u.SetUnstructuredContent(content) }
	}
	annotations, version := obj.GetAnnotations(), obj.GetResourceVersion()
	return func() {
		obj.SetAnnotations(annotations)
		obj.SetResourceVersion(version)
	}
}

// annotationsOf is GetAnnotations, which returns nothing for an unstructured object if one value is no string, or if the map has another
// Go type. The error is a BadRequest, like that of the API server.
func annotationsOf(obj metav1.Object) (map[string]string, error) {
	annotations := obj.GetAnnotations()
	u, ok := obj.(runtime.Unstructured)
	if !ok || annotations != nil {
		return annotations, nil
	}
	field, _, _ := unstructured.NestedFieldNoCopy(u.UnstructuredContent(), "metadata", "annotations")
	data, err := json.Marshal(field)
	if err == nil {
		err = json.Unmarshal(data, &annotations)
	}
	if err != nil {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("fenced: metadata.annotations of %q: %v; write each value as a string", obj.GetName(), err))
	}
	return annotations, nil
}
