//go:build envtest

package envtest

import (
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/ndyakov/go-redlock/fenced"
	testprocess "github.com/ndyakov/go-redlock/internal/testkit/process"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// deployment is an overlay without a kubelet. Its Redis servers and replicas are processes, with the arguments, the Redis user
// and the cluster permissions of the manifests.
type deployment struct {
	t              *testing.T
	api            client.Client
	namespace      string
	redis          []*redistest.Server
	user, password string // in Redis
	binary         string
	args           []string
	made           int // replicas so far

	mu    sync.Mutex
	terms []replicaEvent // "leading" of all replicas, in order
}

// replicaEvent is a line of a replica's standard output.
type replicaEvent struct {
	Replica, Event string
	Epoch          uint64
	by             *replica
}

// quick shortens the durations, so that tests take seconds. If a flag is repeated, the last one counts.
var quick = []string{"--lease-duration=3s", "--renew-deadline=2s", "--retry-period=500ms"}

func deploy(t *testing.T, all manifests, binary string) *deployment {
	t.Helper()
	api, namespace := newNamespace(t)
	d := &deployment{t: t, api: api, namespace: namespace, binary: binary}
	installFence(t, api, namespace)
	d.startRedis(all)
	controller := only[appsv1.Deployment](t, all, "Deployment").Spec.Template.Spec.Containers[0]
	for _, arg := range controller.Args {
		switch {
		case strings.HasPrefix(arg, "--redis="):
			var addrs []string
			for _, s := range d.redis {
				addrs = append(addrs, s.Addr())
			}
			arg = "--redis=" + strings.Join(addrs, ",")
		case arg == "--in-cluster":
			arg = "--kubeconfig=" + d.account(all)
		}
		d.args = append(d.args, arg)
	}
	d.args = append(d.args, quick...)
	d.user, d.password = d.variable(all, controller, "REDIS_USERNAME"), d.variable(all, controller, "REDIS_PASSWORD")
	return d
}

// startRedis starts the servers. The default user is on, for the tests.
func (d *deployment) startRedis(all manifests) {
	for _, s := range ofKind[appsv1.StatefulSet](d.t, all, "StatefulSet") {
		c := s.Spec.Template.Spec.Containers[0]
		expand := strings.NewReplacer("$(POD_NAMESPACE)", d.namespace, "$(REDIS_PASSWORD)", d.variable(all, c, "REDIS_PASSWORD"),
			"$(ELECTION)", d.variable(all, c, "ELECTION"))
		var args []string
		for _, arg := range c.Args {
			args = append(args, expand.Replace(arg))
		}
		args = without(d.t, args, "--dir", "/data")
		args = without(d.t, args, "--user", "default", "off")
		d.redis = append(d.redis, redistest.Start(d.t, redistest.WithArgs(args...)))
	}
}

// without returns args without some of them.
func without(t *testing.T, args []string, part ...string) []string {
	t.Helper()
	const sep = "\x00"
	before, after, found := strings.Cut(strings.Join(args, sep), strings.Join(part, sep)+sep)
	if !found {
		t.Fatalf("%q are not in %q", part, args)
	}
	return strings.Split(before+after, sep)
}

// variable returns the value of an environment variable in a container.
func (d *deployment) variable(all manifests, c corev1.Container, name string) string {
	d.t.Helper()
	for _, e := range c.Env {
		if e.Name == name && e.ValueFrom != nil {
			return string(only[corev1.Secret](d.t, all, "Secret").Data[e.ValueFrom.SecretKeyRef.Key])
		}
		if e.Name == name {
			return e.Value
		}
	}
	d.t.Fatalf("container %s has no variable %s", c.Name, name)
	return ""
}

// addingUser is needed because Environment.AddUser is not safe for concurrent use.
var addingUser sync.Mutex

// account creates the ServiceAccount's permissions, and returns a kubeconfig for it.
func (d *deployment) account(all manifests) string {
	d.t.Helper()
	var name string
	for _, obj := range all {
		obj = obj.DeepCopy()
		obj.SetNamespace(d.namespace)
		switch obj.GetKind() {
		case "ServiceAccount":
			name = obj.GetName()
		case "RoleBinding":
			obj.Object["subjects"].([]any)[0].(map[string]any)["namespace"] = d.namespace
		case "Role":
		default:
			continue
		}
		if err := d.api.Create(d.t.Context(), obj); err != nil {
			d.t.Fatal(err)
		}
	}
	addingUser.Lock()
	user, err := apiServer.AddUser(envtest.User{Name: "system:serviceaccount:" + d.namespace + ":" + name}, nil)
	addingUser.Unlock()
	if err != nil {
		d.t.Fatal(err)
	}
	config, err := user.KubeConfig()
	if err != nil {
		d.t.Fatal(err)
	}
	path := filepath.Join(d.t.TempDir(), "kubeconfig")
	if err := os.WriteFile(path, config, 0o600); err != nil {
		d.t.Fatal(err)
	}
	return path
}

// replica is one replica of the Deployment.
type replica struct {
	*child
	d    *deployment
	name string
}

func (d *deployment) start() *replica {
	d.t.Helper()
	d.made++
	r := &replica{d: d, name: "replica-" + strconv.Itoa(d.made)}
	expand := strings.NewReplacer("$(POD_NAME)", r.name, "$(POD_NAMESPACE)", d.namespace, "=:8081", "=127.0.0.1:0", "=:8080", "=127.0.0.1:0")
	cmd := exec.Command(d.binary)
	for _, arg := range d.args {
		cmd.Args = append(cmd.Args, expand.Replace(arg))
	}
	cmd.Env = append(os.Environ(), "REDIS_USERNAME="+d.user, "REDIS_PASSWORD="+d.password,
		"EXAMPLE_CONTROLLER_DEMO=1") // has it end when this process does
	cmd.Stdout = testprocess.Lines(r.note)
	r.child = startChild(d.t, r.name, cmd)
	return r
}

func (r *replica) note(line string) {
	e := replicaEvent{by: r}
	if json.Unmarshal([]byte(line), &e) == nil && e.Event == "leading" {
		r.d.mu.Lock()
		defer r.d.mu.Unlock()
		r.d.terms = append(r.d.terms, e)
	}
}

func (r *replica) signal(sig syscall.Signal) {
	r.d.t.Helper()
	if err := r.Signal(sig); err != nil {
		r.d.t.Fatal(err)
	}
}

// exit waits for the end, and returns nil if the exit code is 0.
func (r *replica) exit(within time.Duration) error {
	r.d.t.Helper()
	wait.Within(r.d.t, within, r.name+" exits", r.HasExited)
	return r.Err()
}

var probesAddr = regexp.MustCompile(`name="health probe" addr=(\S+)`)

// ready calls a probe, at the address that the replica has logged.
func (r *replica) ready(path string) bool {
	r.d.t.Helper()
	probes := probesAddr.FindStringSubmatch(r.Log())
	if probes == nil {
		return false
	}
	c := http.Client{Timeout: 3 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	answer, err := c.Get("http://" + probes[1] + path)
	if err != nil {
		return false
	}
	_ = answer.Body.Close()
	return answer.StatusCode == http.StatusOK
}

// term waits for the nth term.
func (d *deployment) term(n int) (e replicaEvent) {
	d.t.Helper()
	wait.For(d.t, "term "+strconv.Itoa(n)+" begins", func() bool {
		d.mu.Lock()
		defer d.mu.Unlock()
		if len(d.terms) < n {
			return false
		}
		e = d.terms[n-1]
		return true
	})
	return e
}

// awaitStamp waits until cm has the epoch.
func (d *deployment) awaitStamp(cm *corev1.ConfigMap, epoch uint64) {
	d.t.Helper()
	wait.For(d.t, "the object has epoch "+strconv.FormatUint(epoch, 10), func() bool {
		if err := d.api.Get(d.t.Context(), client.ObjectKeyFromObject(cm), cm); err != nil {
			d.t.Fatal(err)
		}
		return cm.Annotations[fenced.DefaultAnnotation] == strconv.FormatUint(epoch, 10)
	})
}
