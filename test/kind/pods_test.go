//go:build kind

package kind

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/e2e-framework/klient/k8s/resources"
)

// workload is a Deployment of the examples, and its container whose output is read.
type workload struct{ namespace, deployment, container string }

var (
	controller = workload{"redlock-example", "example-controller", "controller"}
	reports    = workload{"redlock-sidecar", "reports", "program"}
)

// pods are replicas as Pods of a Deployment in the cluster of KUBECONFIG. Its nodes are Docker containers.
type pods struct {
	workload
	manifest string
	api      client.Client
	kube     kubernetes.Interface
	lines    timeline
	stopping context.CancelFunc
	readers  sync.WaitGroup
	objects  []*unstructured.Unstructured // as applied
}

func newPods(t *testing.T, w workload, name string) *pods {
	t.Helper()
	cfg := environment.EnvConf().Client().RESTConfig()
	cfg.QPS = -1
	r, err := resources.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	kube, err := kubernetes.NewForConfig(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return &pods{workload: w, manifest: filepath.Join(*manifests, name+".yaml"), api: r.GetControllerRuntimeClient(), kube: kube}
}

func (p *pods) said() *timeline { return &p.lines }

func (p *pods) start(ctx context.Context) error {
	file, err := os.Open(p.manifest)
	if err != nil {
		return err
	}
	defer file.Close()
	for docs := yaml.NewYAMLOrJSONDecoder(file, 4096); ; {
		o := new(unstructured.Unstructured)
		if err := docs.Decode(o); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return fmt.Errorf("%s: %w", p.manifest, err)
		}
		if err := p.api.Apply(ctx, client.ApplyConfigurationFromUnstructured(o), client.ForceOwnership, client.FieldOwner("test-kind")); err != nil {
			return fmt.Errorf("applying %s %s: %w", o.GetKind(), o.GetName(), err)
		}
		p.objects = append(p.objects, o)
	}
	p.startReading()
	return p.complete(ctx)
}

func (p *pods) startReading() {
	following, stop := context.WithCancel(context.Background())
	p.stopping = stop
	p.readers.Go(func() { p.follow(following) })
}

func (p *pods) stopReading() {
	if p.stopping != nil {
		p.stopping()
		p.readers.Wait()
	}
}

// life is the life of one container, from its start to its end.
type life struct {
	pod      string
	restarts int32
}

// running returns the containers of the Deployment that run.
func (p *pods) running(ctx context.Context) (lives []life) {
	for _, pod := range p.list(ctx) {
		for _, c := range pod.Status.ContainerStatuses {
			if c.State.Running != nil {
				lives = append(lives, life{pod.Name, c.RestartCount})
			}
		}
	}
	return lives
}

// follow reads the output of every container of the Deployment.
func (p *pods) follow(ctx context.Context) {
	seen := map[life]bool{}
	for sleep(ctx, 200*time.Millisecond) == nil {
		for _, l := range p.running(ctx) {
			if !seen[l] {
				seen[l] = true
				p.readers.Go(func() { p.read(ctx, l) })
			}
		}
	}
}

func (p *pods) read(ctx context.Context, l life) {
	out, err := p.kube.CoreV1().Pods(p.namespace).GetLogs(l.pod, &corev1.PodLogOptions{Container: p.container, Follow: true}).Stream(ctx)
	if err != nil {
		if ctx.Err() == nil {
			p.lines.breaks(l.pod, err)
		}
		return
	}
	defer out.Close()
	epoch := p.lines.read(l.pod, out)
	ended := time.Now()
	if ctx.Err() != nil {
		return
	}
	p.lines.end(l.pod, epoch, ended)
	// The log has ended because the container or the connection has. The kubelet reports the end of a container a moment later.
	if sleep(ctx, 10*time.Second) == nil && slices.Contains(p.running(ctx), l) {
		p.lines.breaks(l.pod, errors.New("its log ended before its container"))
	}
}

func (p *pods) list(ctx context.Context) []corev1.Pod {
	all, err := p.kube.CoreV1().Pods(p.namespace).List(ctx, metav1.ListOptions{LabelSelector: "app.kubernetes.io/name=" + p.deployment})
	if err != nil {
		return nil
	}
	return all.Items
}

func (p *pods) replicas(ctx context.Context) (names []string, err error) {
	for _, pod := range p.list(ctx) {
		if pod.DeletionTimestamp == nil && slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
			return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
		}) {
			names = append(names, pod.Name)
		}
	}
	return names, ctx.Err()
}

// complete waits until the Deployment has its replicas.
func (p *pods) complete(ctx context.Context) error {
	for {
		d, err := p.kube.AppsV1().Deployments(p.namespace).Get(ctx, p.deployment, metav1.GetOptions{})
		if err == nil && isComplete(d) {
			return nil
		}
		if stop := sleep(ctx, 100*time.Millisecond); stop != nil {
			return fmt.Errorf("the Deployment is not complete: %w (%v)\n%s", stop, err, p.whatIs())
		}
	}
}

func isComplete(d *appsv1.Deployment) bool {
	n := *d.Spec.Replicas
	s := d.Status
	return s.ObservedGeneration >= d.Generation && s.Replicas == n && s.UpdatedReplicas == n && s.AvailableReplicas == n
}

// whatIs describes the Pods, for errors.
func (p *pods) whatIs() (text string) {
	all, err := p.kube.CoreV1().Pods(p.namespace).List(context.Background(), metav1.ListOptions{})
	if err != nil {
		return err.Error()
	}
	for _, pod := range all.Items {
		text += fmt.Sprintf("%s on %s: %s", pod.Name, pod.Spec.NodeName, pod.Status.Phase)
		for _, c := range pod.Status.ContainerStatuses {
			if w := c.State.Waiting; w != nil {
				text += fmt.Sprintf(", %s: %s", w.Reason, w.Message)
			}
		}
		text += "\n"
	}
	return text
}

func (p *pods) stop(ctx context.Context, name string) error {
	return p.kube.CoreV1().Pods(p.namespace).Delete(ctx, name, metav1.DeleteOptions{})
}

func (p *pods) rollout(ctx context.Context) error {
	restart := fmt.Sprintf(`{"spec":{"template":{"metadata":{"annotations":{"restarted":%q}}}}}`, time.Now())
	d := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: p.namespace, Name: p.deployment}}
	if err := p.api.Patch(ctx, d, client.RawPatch("application/strategic-merge-patch+json", []byte(restart))); err != nil {
		return err
	}
	return p.complete(ctx)
}

func (p *pods) drain(ctx context.Context, name string) (err error) {
	pod, err := p.kube.CoreV1().Pods(p.namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return err
	}
	node := pod.Spec.NodeName
	if err := p.cordon(ctx, node, true); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.cordon(context.WithoutCancel(ctx), node, false)) }()
	for _, pod := range p.list(ctx) {
		if pod.Spec.NodeName == node {
			if err := p.evict(ctx, pod.Name); err != nil {
				return err
			}
		}
	}
	return p.complete(ctx)
}

func (p *pods) cordon(ctx context.Context, node string, on bool) error {
	n := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: node}}
	return p.api.Patch(ctx, n, client.RawPatch("application/merge-patch+json", fmt.Appendf(nil, `{"spec":{"unschedulable":%v}}`, on)))
}

// evict retries until the PodDisruptionBudget allows the eviction.
func (p *pods) evict(ctx context.Context, name string) error {
	for {
		err := p.kube.PolicyV1().Evictions(p.namespace).Evict(ctx, &policyv1.Eviction{ObjectMeta: metav1.ObjectMeta{Namespace: p.namespace, Name: name}})
		if !apierrors.IsTooManyRequests(err) {
			return client.IgnoreNotFound(err)
		}
		if err := sleep(ctx, 500*time.Millisecond); err != nil {
			return fmt.Errorf("%s cannot be evicted: %w", name, err)
		}
	}
}

func (p *pods) close(ctx context.Context) error {
	p.stopReading()
	var errs []error
	for _, o := range p.objects {
		if o.GetNamespace() == "" {
			errs = append(errs, client.IgnoreNotFound(p.api.Delete(ctx, o)))
		}
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		_, err := p.kube.CoreV1().Namespaces().Get(ctx, p.namespace, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			return errors.Join(errs...)
		}
		if err := sleep(ctx, 200*time.Millisecond); err != nil {
			return errors.Join(append(errs, fmt.Errorf("the namespace is still there: %w", err))...)
		}
	}
}
