//go:build envtest

package envtest

import (
	"net"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

// deploy applies the Deployment, and returns the user of its Pods. There is no kubelet, so the test starts the replicas itself.
func (c *cronCluster) deploy() (user string) {
	c.t.Helper()
	all := c.read("deploy/deployment.yaml")
	deployment := only[appsv1.Deployment](c.t, all, "Deployment")
	c.pod = deployment.Spec.Template.Spec
	must.Succeed(c.t, client.IgnoreAlreadyExists(c.api.Create(c.t.Context(), all[0], client.FieldValidation("Strict"))))
	c.checkIsRestricted()

	container := c.pod.Containers[0]
	_, port, err := net.SplitHostPort(flagOf(c.t, container, "health-probe-bind-address"))
	must.Succeed(c.t, err)
	if probed := portOf(c.t, container, container.LivenessProbe.HTTPGet.Port.StrVal); probed != port {
		c.t.Errorf("the liveness probe asks port %s, and the controller listens on %s", probed, port)
	}
	if grace := *c.pod.TerminationGracePeriodSeconds; grace < 25 {
		c.t.Errorf("the kubelet kills after %ds, and a run may take 20s: its record has not 5s", grace)
	}
	return "system:serviceaccount:" + deployment.Namespace + ":" + c.pod.ServiceAccountName
}

// checkIsRestricted checks that a Pod of the Deployment passes the Pod Security level restricted.
func (c *cronCluster) checkIsRestricted() {
	c.t.Helper()
	labels := map[string]string{"pod-security.kubernetes.io/enforce": "restricted"}
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "restricted-", Labels: labels}}
	must.Succeed(c.t, c.api.Create(c.t.Context(), namespace))
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: namespace.Name, Name: "replica"}, Spec: *c.pod.DeepCopy()}
	must.Succeed(c.t, c.api.Create(c.t.Context(), pod.DeepCopy(), client.DryRunAll))
	pod.Spec.SecurityContext = nil
	if err := c.api.Create(c.t.Context(), pod, client.DryRunAll); err == nil {
		c.t.Error("a Pod may run as anybody: this check shows nothing")
	}
}

// argsWith returns the arguments of the Deployment, with other values for some flags. It must have those flags.
func (c *cronCluster) argsWith(values map[string]string) []string {
	c.t.Helper()
	args := slices.Clone(c.pod.Containers[0].Args)
	for flag, value := range values {
		i := slices.IndexFunc(args, func(arg string) bool { return strings.HasPrefix(arg, flag+"=") })
		if i < 0 {
			c.t.Fatalf("the Deployment has no %s", flag)
		}
		args[i] = flag + "=" + value
	}
	return args
}
