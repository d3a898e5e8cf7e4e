//go:build envtest

package envtest

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/webhook"
	"sigs.k8s.io/yaml"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// conversionPlan makes an operator convert the widgets of Group, and index their version v2. nil is an operator without webhooks.
type conversionPlan struct {
	Group, CertDir string
	Port           int
}

func (c *conversionPlan) server() webhook.Server {
	if c == nil {
		return nil
	}
	return webhook.NewServer(webhook.Options{Host: "127.0.0.1", Port: c.Port, CertDir: c.CertDir})
}

func (c *conversionPlan) addTo(ctx context.Context, mgr manager.Manager) error {
	if c == nil {
		return nil
	}
	mgr.GetWebhookServer().Register("/convert", http.HandlerFunc(convert))
	return mgr.GetFieldIndexer().IndexField(ctx, widget(c.Group+"/v2"), "name", func(o client.Object) []string { return []string{o.GetName()} })
}

func widget(apiVersion string) *unstructured.Unstructured {
	w := new(unstructured.Unstructured)
	w.SetAPIVersion(apiVersion)
	w.SetKind("Widget")
	w.SetName("one")
	return w
}

// convert answers a ConversionReview. The versions differ only in their names.
func convert(w http.ResponseWriter, r *http.Request) {
	var review struct {
		Request struct {
			UID, DesiredAPIVersion string
			Objects                []*unstructured.Unstructured
		}
	}
	if err := json.NewDecoder(r.Body).Decode(&review); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	for _, o := range review.Request.Objects {
		o.SetAPIVersion(review.Request.DesiredAPIVersion)
	}
	converted, _ := json.Marshal(review.Request.Objects)
	w.Header().Set("Content-Type", "application/json")
	fmt.Fprintf(w, `{"apiVersion": "apiextensions.k8s.io/v1", "kind": "ConversionReview",
		"response": {"uid": %q, "result": {"status": "Success"}, "convertedObjects": %s}}`, review.Request.UID, converted)
}

const convertedWidgets = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.%[1]s}
spec:
  group: %[1]s
  scope: Cluster
  names: {kind: Widget, plural: widgets}
  versions:
    - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}
    - {name: v2, served: true, storage: false, schema: {openAPIV3Schema: {type: object}}}
  conversion:
    strategy: Webhook
    webhook:
      conversionReviewVersions: [v1]
      clientConfig: {url: "https://%[2]s/convert", caBundle: %[3]s}
`

// installWidgets stores a widget of version v1. It returns the webhook's Service, which refuses connections.
func (w *world) installWidgets() (*conversionPlan, *redistest.Proxy) {
	w.t.Helper()
	certificates := envtest.WebhookInstallOptions{LocalServingHost: "127.0.0.1"}
	checkRefused(w.t, certificates.PrepWithoutInstalling(), "")
	w.t.Cleanup(func() { _ = certificates.Cleanup() })
	addr := reservePort(w.t)
	_, number, _ := net.SplitHostPort(addr)
	c := &conversionPlan{Group: w.namespace + ".example.com", CertDir: certificates.LocalServingCertDir}
	c.Port, _ = strconv.Atoi(number)
	service := redistest.NewProxy(w.t, addr)
	service.Refuse()

	crd := new(unstructured.Unstructured)
	authority, _ := json.Marshal(certificates.LocalServingCAData)
	checkRefused(w.t, yaml.Unmarshal(fmt.Appendf(nil, convertedWidgets, c.Group, service.Addr(), authority), crd), "")
	checkRefused(w.t, w.api.Create(w.t.Context(), crd), "")
	w.t.Cleanup(func() { _ = w.api.Delete(context.Background(), crd) })
	wait.For(w.t, "a widget is stored", func() bool { return w.api.Create(w.t.Context(), widget(c.Group+"/v1")) == nil })
	return c, service
}

// The cache waits for the webhook, and the webhook's Service for a ready Pod.
func TestOperatorWhoseCacheNeedsItsConversionWebhookGetsReady(t *testing.T) {
	besideLease(t, full, func(t *testing.T, w *world, by lockKind) {
		conversion, service := w.installWidgets()
		p := w.startPod(by, func(p *plan) { p.Operator.Conversion = conversion })
		wait.For(t, "the Pod is ready", p.isReady)
		if p.has("warm") {
			t.Fatal("the cache has not waited for the webhook: this test shows nothing")
		}
		service.Accept()
		p.await("leading")
	})
}
