//go:build compat

package compat

import (
	"fmt"
	"io"
	"os/exec"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ndyakov/go-redlock/internal/testkit/apiserver"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/process"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// fencedCluster has its own Redis and its own annotation, so it is under its own policy or under none.
type fencedCluster struct {
	t          *testing.T
	server     *apiserver.Server
	redis      *redistest.Server
	name       string
	annotation string
}

// writer is the program in testdata/fenced.
type writer struct {
	t        *testing.T
	name     string
	isOld    bool
	commands io.Writer
	answers  chan string
}

// startWriter returns when the writer has had the next term of an election.
func (c fencedCluster) startWriter(v version, election string) writer {
	c.t.Helper()
	cmd := exec.Command(v.path("fenced", "program"), "redis://"+c.redis.Addr(), election, c.annotation)
	w := writer{c.t, v.String(), v != present, must.Get(cmd.StdinPipe()), make(chan string, 1)}
	cmd.Env = []string{"KUBECONFIG=" + c.server.Path}
	cmd.Stdout, cmd.Stderr = process.Lines(func(line string) { w.answers <- line }), c.t.Output()
	process.StartFor(c.t, cmd)
	w.await("its start", "ready")
	return w
}

func (w writer) do(verb, object, want string) {
	w.t.Helper()
	must.Get(fmt.Fprintln(w.commands, verb, object))
	w.await(verb+" "+object, want)
}

func (w writer) await(what, want string) {
	w.t.Helper()
	select {
	case got := <-w.answers:
		if got != want {
			w.t.Fatalf("%s answers %s with %s, want %s", w.name, what, got, want)
		}
	case <-time.After(wait.Timeout):
		w.t.Fatalf("%s does not answer %s", w.name, what)
	}
}

func (c fencedCluster) installPolicy(by writer) {
	c.t.Helper()
	by.do("install", "policy", "written")
	httpClient := must.Get(rest.HTTPClientFor(c.server.Config))
	defer utilnet.CloseIdleConnectionsFor(httpClient.Transport)
	api := must.Get(client.New(c.server.Config, client.Options{HTTPClient: httpClient}))
	wait.For(c.t, "the policy is in force", func() bool {
		bad := metav1.ObjectMeta{Namespace: "default", Name: "probe", Annotations: map[string]string{c.annotation: "no epoch"}}
		return apierrors.IsForbidden(api.Create(c.t.Context(), &corev1.ConfigMap{ObjectMeta: bad}, client.DryRunAll))
	})
}

func TestOldAndNewClientsFenceEachOther(t *testing.T) {
	server := apiserver.StartFor(t) // before the parallel tests, which its start would starve
	forEachRelease(t, func(t *testing.T, release version) {
		for _, policy := range []string{"old", "new", "no"} {
			t.Run(policy+" policy", func(t *testing.T) {
				name := release.String() + "-" + policy
				c := fencedCluster{t, server, redistest.Start(t), name, name + ".example.com/epoch"}
				var terms []writer
				for _, v := range []version{release, present, release, present} {
					terms = append(terms, c.startWriter(v, controller))
				}
				switch policy {
				case "old":
					c.installPolicy(terms[0])
				case "new":
					c.installPolicy(terms[1])
				}
				c.takeTurns(terms, policy != "no")
				if policy != "no" {
					c.shareWithAnotherElection(terms[0], terms[2])
				}
			})
		}
	})
}

// takeTurns lets each term write with each verb, and then all earlier terms try. Only a policy refuses an old client.
func (c fencedCluster) takeTurns(terms []writer, hasPolicy bool) {
	for _, verb := range []string{"update", "overwrite", "patch", "apply", "apply-without-force"} {
		object := c.name + "-" + verb
		if !strings.HasPrefix(verb, "apply") {
			terms[0].do("create", object, "written")
		}
		for i, leader := range terms {
			leader.do(verb, object, "written")
			for _, former := range terms[:i] {
				if former.isOld && !hasPolicy {
					continue
				}
				for _, late := range []string{"update", "overwrite", "patch", "apply", "delete"} {
					former.do(late, object, "refused")
				}
			}
		}
		terms[len(terms)-1].do("delete", object, "written")
	}
}

// A new client of another election records the epoch of an old client. That record must not let the old client write later.
func (c fencedCluster) shareWithAnotherElection(former, successor writer) {
	object, other := c.name+"-shared", c.startWriter(present, "other")
	former.do("create", object, "written")
	other.do("patch", object, "written")
	successor.do("patch", object, "written")
	former.do("patch", object, "refused")
}
