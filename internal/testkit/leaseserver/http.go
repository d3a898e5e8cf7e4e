package leaseserver

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/scheme"
)

// RoundTrip serves the Leases of the namespace "ns" to a client of client-go. Any other request gets an empty answer.
func (c *Client) RoundTrip(r *http.Request) (*http.Response, error) {
	answer := httptest.NewRecorder()
	if !strings.Contains(r.URL.Path, "/leases") {
		return answer.Result(), nil
	}
	answer.Header().Set("Content-Type", "application/json")
	lease, err := c.serveLease(r)
	if status := new(apierrors.StatusError); errors.As(err, &status) {
		answer.WriteHeader(int(status.Status().Code))
		return answer.Result(), nil
	}
	if err != nil {
		return nil, err
	}
	err = json.NewEncoder(answer).Encode(lease)
	return answer.Result(), err
}

func (c *Client) serveLease(r *http.Request) (*coordinationv1.Lease, error) {
	leases, dryRun := c.Leases("ns"), r.URL.Query()["dryRun"]
	if r.Method == http.MethodGet {
		return leases.Get(r.Context(), path.Base(r.URL.Path), metav1.GetOptions{})
	}
	lease := new(coordinationv1.Lease)
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	if _, _, err := scheme.Codecs.UniversalDeserializer().Decode(body, nil, lease); err != nil {
		return nil, err
	}
	if r.Method == http.MethodPost {
		return leases.Create(r.Context(), lease, metav1.CreateOptions{DryRun: dryRun})
	}
	return leases.Update(r.Context(), lease, metav1.UpdateOptions{DryRun: dryRun})
}
