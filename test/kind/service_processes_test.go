//go:build kind

package kind

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/ndyakov/go-redlock/internal/testkit/command"
	testprocess "github.com/ndyakov/go-redlock/internal/testkit/process"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

func newSidecarSite(t *testing.T) sidecarSite {
	if *manifests != "" {
		return sidecarPods{newPods(t, reports, "sidecar")}
	}
	kube, err := kubernetes.NewForConfig(shared.api.Config)
	if err != nil {
		t.Fatal(err)
	}
	return &sidecarProcesses{t: t, kube: kube, running: make(map[string]*sidecar)}
}

// sidecarProcesses are the Pods of examples/sidecar without a kubelet: objects whose status this type reports, and a sidecar
// process for each. A real kube-controller-manager creates the endpoints.
type sidecarProcesses struct {
	t         *testing.T
	kube      kubernetes.Interface
	namespace string
	template  corev1.PodTemplateSpec
	redis     string
	made      int
	running   map[string]*sidecar
}

type sidecar struct {
	*testprocess.Process
	url string
}

func (p *sidecarProcesses) cluster() (kubernetes.Interface, string) { return p.kube, p.namespace }

func (p *sidecarProcesses) start(ctx context.Context) error {
	if err := p.prepare(ctx); err != nil {
		return err
	}
	for range 3 {
		if err := p.add(ctx); err != nil {
			return err
		}
	}
	return nil
}

// prepare starts what must run before the Pods.
func (p *sidecarProcesses) prepare(ctx context.Context) error {
	manager := exec.Command(filepath.Join(os.Getenv("KUBEBUILDER_ASSETS"), "kube-controller-manager"), "--kubeconfig", shared.api.Path,
		"--controllers=endpointslice-controller", "--leader-elect=false", "--secure-port=0")
	controller, err := testprocess.Start(manager)
	if err != nil {
		return err
	}
	p.t.Cleanup(controller.Kill)
	p.redis = redistest.Start(p.t).Addr()

	ns, err := p.kube.CoreV1().Namespaces().Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "service-"}}, metav1.CreateOptions{})
	if err != nil {
		return err
	}
	p.namespace = ns.Name
	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: p.namespace}} // endpoints are those of Pods on a node
	if _, err := p.kube.CoreV1().Nodes().Create(ctx, node, metav1.CreateOptions{}); err != nil {
		return err
	}
	var deployment appsv1.Deployment
	var service corev1.Service
	if err := errors.Join(read("deployment.yaml", &deployment), read("service.yaml", &service)); err != nil {
		return err
	}
	p.template = deployment.Spec.Template
	_, err = p.kube.CoreV1().Services(p.namespace).Create(ctx, &service, metav1.CreateOptions{})
	return err
}

// add creates another Pod, and reports it as ready.
func (p *sidecarProcesses) add(ctx context.Context) error {
	p.made++
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("reports-", p.made), Labels: p.template.Labels}, Spec: p.template.Spec}
	pod.Spec.NodeName = p.namespace
	pod, err := p.kube.CoreV1().Pods(p.namespace).Create(ctx, pod, metav1.CreateOptions{})
	if err != nil {
		return err
	}
	pod.Status = corev1.PodStatus{
		Phase:      corev1.PodRunning,
		Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}},
		PodIP:      fmt.Sprint("10.0.0.", p.made),
		PodIPs:     []corev1.PodIP{{IP: fmt.Sprint("10.0.0.", p.made)}},
	}
	if _, err := p.kube.CoreV1().Pods(p.namespace).UpdateStatus(ctx, pod, metav1.UpdateOptions{}); err != nil {
		return err
	}
	p.run(pod.Name)
	return nil
}

func (p *sidecarProcesses) run(pod string) {
	s := new(sidecar)
	s.Process, s.url = command.Serve(p.t, shared.redlock,
		[]string{"KUBECONFIG=" + shared.api.Path, "POD_NAME=" + pod, "POD_NAMESPACE=" + p.namespace},
		"sidecar", "reports", "--redis="+p.redis, "--identity="+pod, "--label-pod=leader-of")
	p.running[pod] = s
}

func (p *sidecarProcesses) ask(ctx context.Context, pod string) ([]byte, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, p.running[pod].url, nil)
	if err != nil {
		return nil, err
	}
	r.Close = true
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	return io.ReadAll(resp.Body)
}

// stop does what the kubelet does for a deleted Pod.
func (p *sidecarProcesses) stop(ctx context.Context, pod string) error {
	pods := p.kube.CoreV1().Pods(p.namespace)
	if err := pods.Delete(ctx, pod, metav1.DeleteOptions{}); err != nil { // it has its grace period
		return err
	}
	if err := p.running[pod].Signal(syscall.SIGTERM); err != nil {
		return err
	}
	select {
	case <-p.running[pod].Exited():
	case <-ctx.Done():
		return fmt.Errorf("the sidecar of %s does not end: %w", pod, ctx.Err())
	}
	if err := pods.Delete(ctx, pod, *metav1.NewDeleteOptions(0)); client.IgnoreNotFound(err) != nil {
		return err
	}
	return p.add(ctx)
}

func (p *sidecarProcesses) kill(_ context.Context, pod string) (time.Time, error) {
	p.running[pod].Kill()
	killed := time.Now()
	p.run(pod)
	return killed, nil
}

// close does nothing: the processes end with the test.
func (p *sidecarProcesses) close(context.Context) error { return nil }

// read reads a manifest of examples/sidecar with one object.
func read(name string, object any) error {
	text, err := os.ReadFile(filepath.Join("../../examples/sidecar/deploy", name))
	if err != nil {
		return err
	}
	return yaml.UnmarshalStrict(text, object)
}
