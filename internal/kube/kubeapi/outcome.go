package kubeapi

import (
	"crypto/x509"
	"errors"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// Kind says whether a request reads or writes. A full etcd or an admission webhook stops writes alone.
type Kind uint8

const (
	Read Kind = iota
	Write
)

// outcome is what the result of a request shows about the API server.
type outcome uint8

const (
	served    outcome = iota // The server has carried the request out, has found a conflict or no object, or asks to slow down.
	denied                   // The server refuses this request, as an admission webhook or a server that starts may do.
	untrusted                // The server refuses our credentials, or we do not know the CA of its certificate.
	failed                   // There is no answer, or its status is 500 or more.
)

func outcomeOf(err error) outcome {
	var status apierrors.APIStatus
	switch {
	case err == nil:
		return served
	case errors.As(err, &status):
		return outcomeOfStatus(int(status.Status().Code))
	case isUnknownCA(err):
		return untrusted
	default:
		return failed
	}
}

func outcomeOfStatus(code int) outcome {
	switch {
	case code < http.StatusBadRequest, code == http.StatusNotFound, code == http.StatusConflict, code == http.StatusTooManyRequests:
		return served
	case code == http.StatusUnauthorized:
		return untrusted
	case code < http.StatusInternalServerError:
		return denied
	default:
		return failed
	}
}

// isAnswer reports whether err is a status that the server, or a proxy before it, has sent.
func isAnswer(err error) bool { return errors.As(err, new(apierrors.APIStatus)) }

func isUnknownCA(err error) bool { return errors.As(err, new(x509.UnknownAuthorityError)) }

// errorOf returns the result of a round trip as an error, or nil for a success.
func errorOf(r *http.Request, answer *http.Response, err error) error {
	if err != nil || answer.StatusCode < http.StatusBadRequest {
		return err
	}
	status := new(apierrors.StatusError)
	status.ErrStatus.Code, status.ErrStatus.Message = int32(answer.StatusCode), r.Method+" "+r.URL.Path+" gets "+answer.Status
	return status
}
