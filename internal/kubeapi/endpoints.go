package kubeapi

import (
	"context"
	"io"
	"net/http"
	"net/url"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Endpoints asks the health endpoints of an API server, which need no rights.
type Endpoints struct {
	Server *url.URL
	Client *http.Client
}

// Live is the Probe of a process without a Lease. /livez fails without etcd, but passes while a server shuts down in order.
func (e Endpoints) Live(ctx context.Context) error { return e.get(ctx, "livez") }

// IsReady is for Config.IsReady. A proxy that does not know /readyz counts as ready.
func (e Endpoints) IsReady(ctx context.Context) bool {
	return outcomeOf(e.get(ctx, "readyz")) == served
}

func (e Endpoints) get(ctx context.Context, path string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, e.Server.JoinPath(path).String(), nil)
	if err != nil {
		return err
	}
	answer, err := e.Client.Do(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	_, _ = io.CopyN(io.Discard, answer.Body, maxBuffered) // The connection can then be used again.
	if answer.StatusCode == http.StatusOK {
		return nil
	}
	return &apierrors.StatusError{ErrStatus: metav1.Status{Code: int32(answer.StatusCode), Message: "/" + path + " answers " + answer.Status}}
}
