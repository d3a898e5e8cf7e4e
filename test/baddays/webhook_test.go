//go:build envtest

package baddays

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	registrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

const webhookTimeout = 10 * time.Second // This is the default of Kubernetes.

// webhookHangs makes each write succeed just after webhookTimeout.
func webhookHangs(c *cell) func() {
	return c.addWebhook(registrationv1.Ignore, func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // A server notices a closed connection only after the body.
		sleep(r.Context(), 2*webhookTimeout)
	})
}

func webhookRefuses(c *cell) func() {
	return c.addWebhook(registrationv1.Fail, func(w http.ResponseWriter, r *http.Request) {
		var review admissionv1.AdmissionReview
		if err := json.NewDecoder(r.Body).Decode(&review); err != nil || review.Request == nil {
			http.Error(w, "the body is no AdmissionReview", http.StatusBadRequest)
			return
		}
		review.Response = &admissionv1.AdmissionResponse{
			UID: review.Request.UID, Result: &metav1.Status{Code: http.StatusForbidden, Message: "all writes are refused"},
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(review)
	})
}

// addWebhook makes the API server ask handler about every write in the cell's namespace.
func (c *cell) addWebhook(policy registrationv1.FailurePolicyType, handler http.HandlerFunc) (remove func()) {
	server := httptest.NewTLSServer(handler)
	c.t.Cleanup(server.Close)
	all, webhooks := []string{"*"}, c.api.AdmissionregistrationV1().ValidatingWebhookConfigurations()
	_, err := webhooks.Create(c.t.Context(), &registrationv1.ValidatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: c.namespace},
		Webhooks: []registrationv1.ValidatingWebhook{{
			Name:              "bad-days.example.com",
			ClientConfig:      registrationv1.WebhookClientConfig{URL: &server.URL, CABundle: authorityOf(server)},
			NamespaceSelector: &metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelMetadataName: c.namespace}},
			Rules: []registrationv1.RuleWithOperations{{
				Operations: []registrationv1.OperationType{registrationv1.OperationAll},
				Rule:       registrationv1.Rule{APIGroups: all, APIVersions: all, Resources: all, Scope: ptr.To(registrationv1.NamespacedScope)},
			}},
			FailurePolicy:           &policy,
			TimeoutSeconds:          ptr.To(int32(c.scale(webhookTimeout) / time.Second)),
			SideEffects:             ptr.To(registrationv1.SideEffectClassNone),
			AdmissionReviewVersions: []string{"v1"},
		}},
	}, metav1.CreateOptions{})
	must.Succeed(c.t, err)
	return func() { must.Succeed(c.t, webhooks.Delete(c.t.Context(), c.namespace, metav1.DeleteOptions{})) }
}
