//go:build envtest

package envtest

import (
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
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
	replicas       []*replica
}

// replicaTerm is a term that a replica has logged.
type replicaTerm struct {
	Time  time.Time
	Epoch uint64
	by    *replica
}

func deploy(t *testing.T, all manifests, binary string) *deployment {
	t.Helper()
	api, namespace := newNamespace(t)
	d := &deployment{t: t, api: api, namespace: namespace, binary: binary}
	d.startRedis(all)
	pod := only[appsv1.Deployment](t, all, "Deployment").Spec.Template.Spec
	controller := pod.Containers[0]
	d.user = flagOf(t, controller, "leader-elect-redis-user")
	for _, arg := range controller.Args {
		switch name, value, _ := strings.Cut(arg, "="); name {
		case "--leader-elect-redis":
			var addrs []string
			for _, s := range d.redis {
				addrs = append(addrs, s.Addr())
			}
			arg = name + "=" + strings.Join(addrs, ",")
		case "--leader-elect-redis-password-file":
			arg = name + "=" + d.mountPassword(all, pod, value)
		}
		d.args = append(d.args, arg)
	}
	d.args = append(d.args, "--kubeconfig="+d.account(all))
	return d
}

// mountPassword returns a file with the password that a kubelet would mount at path, in the first container of pod.
func (d *deployment) mountPassword(all manifests, pod corev1.PodSpec, path string) string {
	d.t.Helper()
	secret := only[corev1.Secret](d.t, all, "Secret")
	if source := mountedAt(d.t, pod, filepath.Dir(path)).Secret; source == nil || source.SecretName != secret.Name {
		d.t.Fatalf("%s is not a file of the Secret %s", path, secret.Name)
	}
	d.password = string(secret.Data[filepath.Base(path)])
	file := filepath.Join(d.t.TempDir(), "password")
	if err := os.WriteFile(file, []byte(d.password), 0o600); err != nil {
		d.t.Fatal(err)
	}
	return file
}

// mountedAt returns the volume that the first container of pod has at dir.
func mountedAt(t *testing.T, pod corev1.PodSpec, dir string) corev1.Volume {
	t.Helper()
	for _, mount := range pod.Containers[0].VolumeMounts {
		for _, volume := range pod.Volumes {
			if mount.MountPath == dir && mount.Name == volume.Name {
				return volume
			}
		}
	}
	t.Fatalf("container %s has no volume at %s", pod.Containers[0].Name, dir)
	return corev1.Volume{}
}

// startRedis starts the servers with the command of their container. The default user is on, for the tests.
func (d *deployment) startRedis(all manifests) {
	const passwordFile = "/etc/redis/password"
	for _, s := range ofKind[appsv1.StatefulSet](d.t, all, "StatefulSet") {
		pod := s.Spec.Template.Spec
		c := pod.Containers[0]
		mounted := d.mountPassword(all, pod, passwordFile)
		var command []string
		for _, word := range c.Command {
			command = append(command, strings.ReplaceAll(word, passwordFile, mounted))
		}
		args := without(d.t, c.Args, "--dir", "/data")
		args = without(d.t, args, "--user", "default", "off")
		env := redistest.WithEnv("POD_NAMESPACE="+d.namespace, "ELECTION="+d.variable(all, c, "ELECTION"))
		d.redis = append(d.redis, redistest.Start(d.t, redistest.WithLauncher(command...), redistest.WithArgs(args...), env))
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
	r := &replica{d: d, name: "replica-" + strconv.Itoa(len(d.replicas)+1)}
	expand := strings.NewReplacer("$(POD_NAME)", r.name, "$(POD_NAMESPACE)", d.namespace, "=:8081", "=127.0.0.1:0", "=:8080", "=127.0.0.1:0")
	cmd := exec.Command(d.binary)
	for _, arg := range d.args {
		cmd.Args = append(cmd.Args, expand.Replace(arg))
	}
	r.child = startChild(d.t, r.name, cmd)
	d.replicas = append(d.replicas, r)
	return r
}

func (r *replica) signal(sig syscall.Signal) {
	r.d.t.Helper()
	if err := r.Signal(sig); err != nil {
		r.d.t.Fatal(err)
	}
}

// exit waits for the end, and returns nil if the exit code is 0.
func (r *replica) exit() error {
	r.d.t.Helper()
	wait.For(r.d.t, r.name+" exits", r.HasExited)
	return r.Err()
}

var probesAddr = regexp.MustCompile(`"name":"health probe","addr":"([^"]+)"`)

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

// terms returns the terms of all replicas, in the order of their beginnings.
func (d *deployment) terms() (all []replicaTerm) {
	for _, r := range d.replicas {
		for line := range strings.Lines(r.Log()) {
			term := replicaTerm{by: r}
			if strings.Contains(line, `"Started working"`) && json.Unmarshal([]byte(line), &term) == nil {
				all = append(all, term)
			}
		}
	}
	slices.SortFunc(all, func(a, b replicaTerm) int { return a.Time.Compare(b.Time) })
	return all
}

// term waits for the nth term.
func (d *deployment) term(n int) replicaTerm {
	d.t.Helper()
	wait.For(d.t, "term "+strconv.Itoa(n)+" begins", func() bool { return len(d.terms()) >= n })
	return d.terms()[n-1]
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
