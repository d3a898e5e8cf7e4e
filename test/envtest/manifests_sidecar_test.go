//go:build envtest

package envtest

import (
	"slices"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
)

func TestManifestsGiveTheTokenOnlyToTheSidecar(t *testing.T) {
	t.Parallel()
	pod := only[appsv1.Deployment](t, render(t, sidecarDir), "Deployment").Spec.Template.Spec
	if ptr.Deref(pod.AutomountServiceAccountToken, true) {
		t.Error("Kubernetes mounts the token in every container")
	}
	volume := mountedAt(t, pod, "/var/run/secrets/kubernetes.io/serviceaccount") // client-go looks there.
	if files, want := projectedFiles(volume), []string{"token", "ca.crt", "namespace"}; !slices.Equal(files, want) {
		t.Errorf("the sidecar has the files %q, want %q", files, want)
	}
	for _, c := range slices.Concat(pod.InitContainers, pod.Containers) {
		hasToken := slices.ContainsFunc(c.VolumeMounts, func(m corev1.VolumeMount) bool { return m.Name == volume.Name })
		if hasToken != (c.Name == "sidecar") {
			t.Errorf("container %s has the token: %t", c.Name, hasToken)
		}
	}
}

func projectedFiles(volume corev1.Volume) (files []string) {
	for _, source := range ptr.Deref(volume.Projected, corev1.ProjectedVolumeSource{}).Sources {
		switch {
		case source.ServiceAccountToken != nil:
			files = append(files, source.ServiceAccountToken.Path)
		case source.ConfigMap != nil:
			files = append(files, source.ConfigMap.Items[0].Path)
		case source.DownwardAPI != nil:
			files = append(files, source.DownwardAPI.Items[0].Path)
		}
	}
	return files
}
