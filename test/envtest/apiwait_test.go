//go:build envtest

package envtest

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	flowcontrolv1 "k8s.io/api/flowcontrol/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coreinformers "k8s.io/client-go/informers/core/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	"k8s.io/client-go/tools/leaderelection"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"
	"k8s.io/klog/v2"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ndyakov/go-redlock/apiwait"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlockelect"
)

// pluginUser is a service account with all rights in its namespace, whose token comes from a credential plugin.
type pluginUser struct {
	t       *testing.T
	admin   client.Client
	account *corev1.ServiceAccount
	dir     string // The plugin prints the file "token" there. It hangs while there is a file "hang", and then creates "hanging".
}

func newPluginUser(t *testing.T) *pluginUser {
	admin, namespace := newNamespace(t)
	name := metav1.ObjectMeta{Namespace: namespace, Name: "user"}
	u := &pluginUser{t: t, admin: admin, account: &corev1.ServiceAccount{ObjectMeta: name}, dir: t.TempDir()}
	must.Succeed(t, admin.Create(t.Context(), u.account))
	must.Succeed(t, admin.Create(t.Context(), &rbacv1.RoleBinding{
		ObjectMeta: name, RoleRef: rbacv1.RoleRef{Kind: "ClusterRole", Name: "cluster-admin"},
		Subjects: []rbacv1.Subject{{Kind: rbacv1.ServiceAccountKind, Namespace: namespace, Name: name.Name}},
	}))
	return u
}

// issueToken gives the plugin a new token. The plugin calls it expired, so client-go asks again for each request.
func (u *pluginUser) issueToken() (token string, revoke func()) {
	anchor := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: u.account.Namespace, GenerateName: "token-"}}
	must.Succeed(u.t, u.admin.Create(u.t.Context(), anchor))
	request := &authenticationv1.TokenRequest{Spec: authenticationv1.TokenRequestSpec{
		BoundObjectRef: &authenticationv1.BoundObjectReference{APIVersion: "v1", Kind: "Secret", Name: anchor.Name},
	}}
	must.Succeed(u.t, u.admin.SubResource("token").Create(u.t.Context(), u.account, request))
	u.write("token", fmt.Sprintf(`{"apiVersion": "client.authentication.k8s.io/v1", "kind": "ExecCredential",
		"status": {"token": %q, "expirationTimestamp": "2000-01-01T00:00:00Z"}}`, request.Status.Token))
	return request.Status.Token, func() { must.Succeed(u.t, u.admin.Delete(u.t.Context(), anchor)) }
}

func (u *pluginUser) write(file, text string) {
	draft := filepath.Join(u.dir, "draft")
	must.Succeed(u.t, os.WriteFile(draft, []byte(text), 0o600))
	must.Succeed(u.t, os.Rename(draft, filepath.Join(u.dir, file)))
}

func (u *pluginUser) cluster(host string) *rest.Config {
	cluster := rest.AnonymousClientConfig(apiServer.Config)
	cluster.Host = host
	cluster.ExecProvider = &clientcmdapi.ExecConfig{
		APIVersion: "client.authentication.k8s.io/v1", InteractiveMode: clientcmdapi.NeverExecInteractiveMode,
		Command: "sh", Args: []string{"-c", `cd "$0"; while [ -e hang ]; do touch hanging; sleep 0.1; done; cat token 2>/dev/null`, u.dir},
	}
	return cluster
}

func (u *pluginUser) read(cluster *rest.Config) error {
	_, err := kubernetes.NewForConfigOrDie(cluster).CoreV1().ConfigMaps(u.account.Namespace).List(u.t.Context(), metav1.ListOptions{})
	return err
}

// runInformer returns when the informer watches. hasEnded turns true some time after stop.
func (u *pluginUser) runInformer(cluster *rest.Config) (stop func(), hasEnded func() bool) {
	wait.ForSuccess(u.t, "the user has its rights", func() error { return u.read(cluster) })
	informer := coreinformers.NewConfigMapInformer(kubernetes.NewForConfigOrDie(cluster), u.account.Namespace, 0, nil)
	ctx, stop := context.WithCancel(u.t.Context())
	var running sync.WaitGroup
	running.Go(func() { informer.RunWithContext(ctx) })
	u.t.Cleanup(running.Wait)
	wait.For(u.t, "the informer has its cache", informer.HasSynced)

	marker := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: u.account.Namespace, GenerateName: "marker-"}}
	must.Succeed(u.t, u.admin.Create(u.t.Context(), marker))
	wait.For(u.t, "the informer watches", func() bool {
		_, isThere, _ := informer.GetStore().Get(marker)
		return isThere
	})
	return stop, informer.IsStopped
}

func TestLastInformerStopsWhileACredentialPluginHangs(t *testing.T) {
	t.Parallel()
	u := newPluginUser(t)
	u.issueToken()
	plain, enabled := u.cluster(apiServer.Config.Host), u.cluster(apiServer.Config.Host)
	apiwait.Enable(enabled)
	stopControl, controlHasEnded := u.runInformer(plain)
	stop, hasEnded := u.runInformer(enabled)

	u.write("hang", "")
	defer os.Remove(filepath.Join(u.dir, "hang"))
	wait.ForSuccess(t, "a probe waits for the plugin", func() error {
		_, err := os.Stat(filepath.Join(u.dir, "hanging"))
		return err
	})
	stopControl()
	stop()
	wait.For(t, "the informer without apiwait ends", controlHasEnded)
	wait.For(t, "the informer with apiwait ends", hasEnded)
}

func TestCheckPassesWhileOnlyTheEtcdForEventsIsAway(t *testing.T) {
	t.Parallel()
	toEtcd := redistest.NewProxy(t, apiServer.ControlPlane.Etcd.URL.Host)
	host := "https://" + apiServer.StartPeer(t, "--etcd-servers-overrides=/events#http://"+toEtcd.Addr()).Addr
	u := newPluginUser(t)
	oldToken, revoke := u.issueToken()
	ofJobs, ofInformer := u.cluster(host), u.cluster(host)
	servers := map[string]*apiwait.Server{"no informer": apiwait.Enable(ofJobs), "a replaced token": apiwait.Enable(ofInformer)}
	u.runInformer(ofInformer)

	u.issueToken()
	revoke()
	withOldToken := rest.AnonymousClientConfig(ofJobs)
	withOldToken.BearerToken = oldToken
	wait.For(t, "the token of the watch is refused", func() bool { return apierrors.IsUnauthorized(u.read(withOldToken)) })

	toEtcd.Refuse()
	control := kubernetes.NewForConfigOrDie(u.cluster(host)).RESTClient()
	livezFails := func() bool {
		var status int
		control.Get().AbsPath("/livez").Do(t.Context()).StatusCode(&status)
		return status == http.StatusInternalServerError
	}
	wait.For(t, "/livez fails", livezFails)
	time.Sleep(5 * time.Second) // The probes from before have ended then.
	must.Succeed(t, u.read(u.cluster(host)))
	for name, server := range servers {
		// A busy machine can look like a silent server for a moment.
		wait.ForSuccess(t, "the check passes with "+name, func() error { return server.Check(t.Context()) })
	}
	if !livezFails() {
		t.Error("/livez passes again")
	}
}

// throttle lets priority and fairness refuse the user's requests. Even a level without shares has one seat, so it occupies that.
func (u *pluginUser) throttle() {
	name := metav1.ObjectMeta{Name: u.account.Namespace}
	level := &flowcontrolv1.PriorityLevelConfiguration{ObjectMeta: name, Spec: flowcontrolv1.PriorityLevelConfigurationSpec{
		Type: flowcontrolv1.PriorityLevelEnablementLimited,
		Limited: &flowcontrolv1.LimitedPriorityLevelConfiguration{
			NominalConcurrencyShares: ptr.To[int32](0), BorrowingLimitPercent: ptr.To[int32](0),
			LimitResponse: flowcontrolv1.LimitResponse{Type: flowcontrolv1.LimitResponseTypeReject},
		},
	}}
	all := []string{"*"}
	schema := &flowcontrolv1.FlowSchema{ObjectMeta: name, Spec: flowcontrolv1.FlowSchemaSpec{
		PriorityLevelConfiguration: flowcontrolv1.PriorityLevelConfigurationReference{Name: name.Name}, MatchingPrecedence: 2,
		Rules: []flowcontrolv1.PolicyRulesWithSubjects{{
			Subjects: []flowcontrolv1.Subject{{
				Kind:           flowcontrolv1.SubjectKindServiceAccount,
				ServiceAccount: &flowcontrolv1.ServiceAccountSubject{Namespace: u.account.Namespace, Name: u.account.Name},
			}},
			ResourceRules: []flowcontrolv1.ResourcePolicyRule{{Verbs: all, APIGroups: all, Resources: all, Namespaces: all}},
		}},
	}}
	must.Succeed(u.t, u.admin.Create(u.t.Context(), level))
	must.Succeed(u.t, u.admin.Create(u.t.Context(), schema))

	api := must.Get(rest.HTTPClientFor(u.cluster(apiServer.Config.Host)))
	address := must.Get(url.JoinPath(apiServer.Config.Host, "api/v1/namespaces", u.account.Namespace, "configmaps"))
	wait.For(u.t, "the level applies", func() bool {
		answer := must.Get(api.Get(address))
		defer answer.Body.Close()
		return answer.Header.Get(flowcontrolv1.ResponseHeaderMatchedPriorityLevelConfigurationUID) == string(level.UID)
	})
	var occupying sync.WaitGroup
	u.t.Cleanup(occupying.Wait)
	occupying.Go(func() {
		for ctx := u.t.Context(); ctx.Err() == nil; {
			endless, writer := io.Pipe()
			context.AfterFunc(ctx, func() { _ = writer.Close() })
			if answer, err := api.Post(address, "application/json", endless); err == nil {
				_ = answer.Body.Close()
			}
		}
	})
}

func TestLeaderLogsTheStatusOfPriorityAndFairness(t *testing.T) {
	t.Parallel()
	u := newPluginUser(t)
	u.issueToken()
	cluster := u.cluster(apiServer.Config.Host)
	apiwait.Enable(cluster)

	var elector redlockelect.Elector
	flags := flag.NewFlagSet("", flag.PanicOnError)
	elector.BindFlags(flags)
	_ = flags.Parse([]string{"--leader-elect-redis", redistest.Start(t).Addr()})
	var leads, hasNamedStatus atomic.Bool
	ctx := klog.NewContext(t.Context(), funcr.New(func(_, line string) {
		if t.Log(line); strings.Contains(line, "with 429 Too Many Requests") {
			hasNamedStatus.Store(true)
		}
	}, funcr.Options{}))
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		elector.RunOrDie(ctx, leaderelection.LeaderElectionConfig{
			Lock: &rl.LeaseLock{
				LeaseMeta: metav1.ObjectMeta{Namespace: u.account.Namespace, Name: electionName},
				Client:    kubernetes.NewForConfigOrDie(cluster).CoordinationV1(), LockConfig: rl.ResourceLockConfig{Identity: "pod"},
			},
			LeaseDuration: 15 * time.Second, RenewDeadline: 10 * time.Second, RetryPeriod: 2 * time.Second,
			Callbacks: leaderelection.LeaderCallbacks{
				OnStartedLeading: func(context.Context) { leads.Store(true) },
				OnStoppedLeading: func() {},
			},
		})
	})
	wait.For(t, "the replica leads", leads.Load)
	u.throttle()
	wait.For(t, "a line of the log names the status", hasNamedStatus.Load)
}
