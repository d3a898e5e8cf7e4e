//go:build envtest

package envtest

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ndyakov/go-redlock/internal/testkit/command"
	testprocess "github.com/ndyakov/go-redlock/internal/testkit/process"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

const sidecarDir = "../../examples/sidecar"

// The Service of examples/sidecar selects the leader by a label. Two Pods must never have it, and a leader that stops must lose
// it before another one can lead.
func TestServiceSelectsOnlyTheLeader(t *testing.T) {
	t.Parallel()
	s := newSidecars(t)
	first := s.start("reports-1")
	s.awaitSelected("reports-1")
	second := s.start("reports-2")

	first.api.Hold(redistest.Both) // the API server does not answer
	first.post("/step-down")
	time.Sleep(5 * time.Second) // longer than the lease
	if who := s.holder(); who != "reports-1" {
		t.Errorf("%q leads while the label is on reports-1", who)
	}
	first.api.Release(redistest.Both)
	s.awaitSelected("reports-2")

	second.Kill()
	s.awaitSelected("reports-1")

	second = s.start("reports-2") // its container is started again
	first.redis.Hold(redistest.Both)
	expires := time.Now().Add(s.ttl())
	s.awaitSelected("reports-2")
	lost := s.removedFrom("reports-1")
	if !lost.Before(expires) {
		t.Errorf("a leader without Redis had the label for %v after its lease", lost.Sub(expires))
	}
	first.Kill()

	second.Kill()
	s.start("reports-2") // which removes what its predecessor has left, long before it can lead
	s.awaitSelected()
	s.ttl() // the predecessor's lease still lives
	s.awaitSelected("reports-2")

	pod, before := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: s.namespace, Name: "reports-2"}}, time.Now()
	checkRefused(t, s.api.Patch(t.Context(), pod, client.RawPatch("application/merge-patch+json", []byte(`{"metadata":{"labels":{"leader-of":null}}}`))), "")
	wait.For(t, "somebody has removed the label", func() bool { return s.removedFrom("reports-2").After(before) })
	s.awaitSelected("reports-2")
}

// sidecars are the Pods of examples/sidecar without a kubelet: the objects, and for each a sidecar process with the arguments,
// the Redis user and the cluster permissions of the manifests.
type sidecars struct {
	*deployment
	container  corev1.Container
	template   corev1.PodTemplateSpec
	kubeconfig string

	mu      sync.Mutex
	removed map[string]time.Time // when a Pod was selected no more, the last time
	now     []string             // the Pods that the Service selects
	most    int                  // at the same time
}

func newSidecars(t *testing.T) *sidecars {
	t.Helper()
	all := render(t, sidecarDir)
	api, namespace := newNamespace(t)
	s := &sidecars{deployment: &deployment{t: t, api: api, namespace: namespace}, removed: make(map[string]time.Time)}
	s.startRedis(all)
	s.kubeconfig = s.account(all)
	s.password = s.variable(all, only[appsv1.Deployment](t, all, "Deployment").Spec.Template.Spec.Containers[0], "REDLOCK_PASSWORD")
	s.template = only[appsv1.Deployment](t, all, "Deployment").Spec.Template
	s.container = s.template.Spec.Containers[0]
	var err error
	if s.binary, err = command.Build(t.TempDir()); err != nil {
		t.Fatal(err)
	}
	for _, service := range ofKind[corev1.Service](t, all, "Service") {
		if service.Name == "leader" {
			s.watch(labels.SelectorFromSet(service.Spec.Selector))
		}
	}
	return s
}

// watch records the Pods that a selector matches.
func (s *sidecars) watch(selector labels.Selector) {
	s.t.Helper()
	kube, err := kubernetes.NewForConfig(apiServer.Config)
	if err != nil {
		s.t.Fatal(err)
	}
	// Without a version, the API server waits for its cache to reach etcd's revision. With etcd 3.4 it never learns that it has.
	options := metav1.ListOptions{LabelSelector: selector.String(), ResourceVersion: "0"}
	w, err := kube.CoreV1().Pods(s.namespace).Watch(context.Background(), options)
	if err != nil {
		s.t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		reason := errors.New("the API server has closed it")
		for e := range w.ResultChan() {
			if pod, ok := e.Object.(*corev1.Pod); ok {
				s.note(pod.Name, e.Type != "DELETED")
			} else {
				reason = apierrors.FromObject(e.Object)
			}
		}
		if s.t.Context().Err() == nil {
			s.t.Errorf("the watch of the Pods has ended early: %v", reason)
		}
	}()
	s.t.Cleanup(func() {
		w.Stop()
		<-done
		if s.most != 1 {
			s.t.Errorf("up to %d Pods were selected at the same time", s.most)
		}
	})
}

func (s *sidecars) note(pod string, selected bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.now = slices.DeleteFunc(s.now, func(p string) bool { return p == pod })
	if selected {
		s.now = append(s.now, pod)
		s.most = max(s.most, len(s.now))
	} else {
		s.removed[pod] = time.Now()
	}
}

func (s *sidecars) awaitSelected(pods ...string) {
	s.t.Helper()
	wait.For(s.t, fmt.Sprintf("the Service selects %q", pods), func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return slices.Equal(s.now, pods)
	})
}

func (s *sidecars) removedFrom(pod string) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.removed[pod]
}

func (s *sidecars) leaseKey() string {
	return "{" + s.namespace + "/" + s.container.Args[1] + "}:lease"
}

// holder returns the leader according to Redis.
func (s *sidecars) holder() string {
	s.t.Helper()
	value, err := s.redis[0].Client().Get(s.t.Context(), s.leaseKey()).Result()
	if err != nil {
		s.t.Fatal(err)
	}
	_, who, _ := strings.Cut(value, `"holderIdentity":"`)
	who, _, _ = strings.Cut(who, `"`)
	return who
}

func (s *sidecars) ttl() time.Duration {
	s.t.Helper()
	ttl, err := s.redis[0].Client().PTTL(s.t.Context(), s.leaseKey()).Result()
	if err != nil || ttl <= 0 {
		s.t.Fatalf("nobody leads: %v, %v", ttl, err)
	}
	return ttl
}

// sidecar is the sidecar of one Pod.
type sidecar struct {
	*testprocess.Process
	t          *testing.T
	url        string
	redis, api *redistest.Proxy // its networks
}

// start starts the sidecar of a Pod, and creates the Pod if it does not exist.
func (s *sidecars) start(pod string) *sidecar {
	s.t.Helper()
	object := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: s.namespace, Name: pod, Labels: s.template.Labels}, Spec: s.template.Spec}
	if s.removedFrom(pod).IsZero() {
		if err := s.api.Create(s.t.Context(), object); err != nil {
			s.t.Fatal(err)
		}
	}
	r := &sidecar{t: s.t, redis: redistest.NewProxy(s.t, s.deployment.redis[0].Addr())}
	var kubeconfig string
	r.api, kubeconfig = apiServer.Proxy(s.t, s.kubeconfig)

	expand := strings.NewReplacer("$(POD_NAME)", pod, "$(POD_NAMESPACE)", s.namespace, "redis:6379", r.redis.Addr())
	var args []string
	for _, arg := range s.container.Args {
		args = append(args, expand.Replace(arg))
	}
	args = append(args, "--lease-duration=4s", "--renew-deadline=2500ms", "--retry-period=500ms")
	r.Process, r.url = command.Serve(s.t, s.binary, []string{"KUBECONFIG=" + kubeconfig, "POD_NAME=" + pod,
		"POD_NAMESPACE=" + s.namespace, "REDLOCK_PASSWORD=" + s.password}, args...)
	r.follow()
	return r
}

// follow is the program beside the sidecar. It has no work, so it is done at once.
func (r *sidecar) follow() {
	c := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := c.Get(r.url + "/events")
	if err != nil {
		r.t.Fatal(err)
	}
	var reading sync.WaitGroup
	reading.Go(func() {
		for lines := bufio.NewScanner(resp.Body); lines.Scan(); {
			if lines.Text() != "event: stopping" {
				continue
			}
			if done, err := c.Post(r.url+"/done", "", nil); err == nil {
				_ = done.Body.Close()
			}
		}
	})
	r.t.Cleanup(func() { _ = resp.Body.Close(); reading.Wait() })
}

func (r *sidecar) post(path string) {
	r.t.Helper()
	c := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := c.Post(r.url+path, "", nil)
	if err != nil {
		r.t.Fatal(err)
	}
	_ = resp.Body.Close()
	if resp.StatusCode/100 != 2 {
		r.t.Fatalf("POST %s answers %s", path, resp.Status)
	}
}
