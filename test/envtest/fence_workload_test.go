//go:build envtest

package envtest

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/json"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/ndyakov/go-redlock/fenced"
	"github.com/ndyakov/go-redlock/internal/testkit/apiserver"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	testprocess "github.com/ndyakov/go-redlock/internal/testkit/process"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// workload is a namespace in which an operator runs one Deployment, beside Kubernetes' Deployment controller.
type workload struct {
	t         *testing.T
	admin     client.Client
	operator  client.Client
	namespace string
	key       string // This is the annotation of the operator's epoch.
}

// The Deployment controller would disturb other tests, so it has an API server of its own.
func TestFencedOperatorLeavesItsWorkloadAlone(t *testing.T) {
	server := apiserver.StartFor(t) // before the parallel tests, which its start would starve
	binary := filepath.Join(os.Getenv("KUBEBUILDER_ASSETS"), "kube-controller-manager")
	testprocess.StartLogged(t, "kube-controller-manager", exec.Command(binary, "--kubeconfig", server.Path,
		"--controllers=deployment-controller", "--leader-elect=false", "--secure-port=0", "--kube-api-qps=1000"))
	admin := must.Get(client.New(server.Config, client.Options{}))
	installFence(t, admin, "default")

	for setUp, fence := range map[string]*fenced.Fence{"plain": nil, "with the policy": &withPolicy, "without a policy": &withoutPolicy} {
		for name, story := range map[string]func(workload){
			"it hands annotations down to the Pod template": workload.handDownAnnotations,
			"it replaces a Pod whose annotations differ":    workload.replacePodThatDiffers,
			"a later leader labels a ReplicaSet":            workload.labelReplicaSet,
			"somebody resets the epoch":                     func(w workload) { w.reset(`null,"KEY-by":null`) },
			"somebody resets it as under the old policy":    func(w workload) { w.reset(`"reset-57"`) },
			"somebody undoes a rollout":                     workload.undoRollout,
		} {
			t.Run(setUp+"/"+name, func(t *testing.T) {
				ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "test-"}}
				must.Succeed(t, admin.Create(t.Context(), ns))
				w := workload{t, admin, admin, ns.Name, fenced.DefaultAnnotation}
				if fence != nil {
					w.operator, w.key = fencing(*fence, admin), fence.Annotation
				}
				story(w)
			})
		}
	}
}

func (w workload) deployment() *appsv1.Deployment {
	return verb{subject: aDeployment}.object(w.namespace, "d").(*appsv1.Deployment)
}

// reconcile creates or changes the Deployment in a term, and returns the ReplicaSets when the controller has followed.
func (w workload) reconcile(epoch int, change func(*appsv1.Deployment)) []appsv1.ReplicaSet {
	w.t.Helper()
	wait.ForSuccess(w.t, "the operator has written the Deployment", func() error {
		d := w.deployment()
		_, err := controllerutil.CreateOrUpdate(inEpoch(w.t, epoch), w.operator, d, func() error {
			d.Labels["term"] = fmt.Sprint(epoch)
			d.Spec.Strategy = appsv1.DeploymentStrategy{Type: appsv1.RecreateDeploymentStrategyType} // No Pod gets ready here.
			change(d)
			return nil
		})
		return err
	})
	return w.replicaSets()
}

func keepSpec(*appsv1.Deployment) {}

// replicaSets waits until the controller has seen the Deployment, and has given its replicas to the ReplicaSet of its image.
func (w workload) replicaSets() []appsv1.ReplicaSet {
	w.t.Helper()
	var sets appsv1.ReplicaSetList
	wait.For(w.t, "a ReplicaSet has the replicas of the Deployment", func() bool {
		d := w.deployment()
		must.Succeed(w.t, w.admin.Get(w.t.Context(), client.ObjectKeyFromObject(d), d))
		must.Succeed(w.t, w.operator.List(w.t.Context(), &sets, client.InNamespace(w.namespace)))
		return d.Status.ObservedGeneration == d.Generation && slices.ContainsFunc(sets.Items, func(s appsv1.ReplicaSet) bool {
			isCurrent := s.Spec.Template.Spec.Containers[0].Image == d.Spec.Template.Spec.Containers[0].Image &&
				maps.Equal(s.Spec.Template.Annotations, d.Spec.Template.Annotations)
			return isCurrent && *s.Spec.Replicas == *d.Spec.Replicas
		})
	})
	return sets.Items
}

func (w workload) patchAsAdmin(kind types.PatchType, text string) {
	w.t.Helper()
	must.Succeed(w.t, w.admin.Patch(w.t.Context(), w.deployment(), client.RawPatch(kind, []byte(text))))
}

// scale fails the test unless a ReplicaSet gets three replicas.
func (w workload) scale() {
	w.t.Helper()
	w.patchAsAdmin(types.MergePatchType, `{"spec":{"replicas":3}}`)
	w.replicaSets()
}

// resource returns the operator's resource after the operator has written it in this term.
func (w workload) resource(epoch int) *corev1.ConfigMap {
	w.t.Helper()
	cm := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: "resource", Annotations: map[string]string{"team": "a"}}}
	_, err := controllerutil.CreateOrPatch(inEpoch(w.t, epoch), w.operator, cm, func() error {
		cm.Data = map[string]string{"term": fmt.Sprint(epoch)}
		return nil
	})
	must.Succeed(w.t, err)
	return cm
}

func (w workload) handDownAnnotations() {
	for epoch := 1; epoch <= 3; epoch++ {
		annotations := w.resource(epoch).Annotations
		if sets := w.reconcile(epoch, func(d *appsv1.Deployment) { d.Spec.Template.Annotations = annotations }); len(sets) != 1 {
			w.t.Errorf("term %d leaves %d ReplicaSets, want 1", epoch, len(sets))
		}
	}
}

func (w workload) replacePodThatDiffers() {
	created := 0
	for _, epoch := range []int{1, 1, 2, 2, 3, 3} {
		ctx, want, got := inEpoch(w.t, epoch), verb{subject: aPod}.object(w.namespace, "pod"), &corev1.Pod{}
		want.SetAnnotations(w.resource(epoch).Annotations)
		must.Succeed(w.t, client.IgnoreNotFound(w.operator.Get(ctx, client.ObjectKeyFromObject(want), got)))
		if !maps.Equal(got.Annotations, want.GetAnnotations()) {
			must.Succeed(w.t, client.IgnoreNotFound(w.operator.Delete(ctx, want)))
			must.Succeed(w.t, w.operator.Create(ctx, want))
			created++
		}
	}
	if created != 1 {
		w.t.Errorf("the operator has created %d Pods, want 1", created)
	}
}

func (w workload) labelReplicaSet() {
	set := &w.reconcile(1, keepSpec)[0]
	must.Succeed(w.t, patchLabel(inEpoch(w.t, 2), &writing{w.operator, set, 2}))
	w.scale()
}

// reset removes the epoch. The rest of the patch follows the key of the election.
func (w workload) reset(rest string) {
	w.reconcile(57, keepSpec)
	w.patchAsAdmin(types.MergePatchType, strings.ReplaceAll(`{"metadata":{"annotations":{"KEY":null,"KEY-of":`+rest+`}}}`, "KEY", w.key))
	w.reconcile(1, keepSpec)
	w.scale()
}

// undoRollout sends what kubectl rollout undo sends: the template and the annotations of the former ReplicaSet.
func (w workload) undoRollout() {
	former := &w.reconcile(1, keepSpec)[0]
	w.reconcile(2, func(d *appsv1.Deployment) { d.Spec.Template.Spec.Containers[0].Image = "next" })

	must.Succeed(w.t, w.admin.Get(w.t.Context(), client.ObjectKeyFromObject(former), former))
	delete(former.Spec.Template.Labels, appsv1.DefaultDeploymentUniqueLabelKey)
	maps.DeleteFunc(former.Annotations, func(key, _ string) bool { return strings.HasPrefix(key, "deployment.kubernetes.io/") })
	w.patchAsAdmin(types.JSONPatchType, fmt.Sprintf(
		`[{"op":"replace","path":"/spec/template","value":%s},{"op":"replace","path":"/metadata/annotations","value":%s}]`,
		must.Get(json.Marshal(former.Spec.Template)), must.Get(json.Marshal(former.Annotations))))
	w.scale()
	if sets := w.reconcile(3, keepSpec); len(sets) != 2 {
		w.t.Errorf("there are %d ReplicaSets, want 2", len(sets))
	}
}
