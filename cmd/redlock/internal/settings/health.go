package settings

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
)

const HealthUsage = "`URL` that must return 200 to 399: a candidate stays out while it fails, and a leader steps down after three failures"

// HealthCheck returns the check of --health-url, or nil. Its errors do not quote the URL, which may contain a password.
func HealthCheck(address string) (func(context.Context) error, error) {
	if address == "" {
		return nil, nil
	}
	request, err := http.NewRequest(http.MethodGet, address, nil)
	if err != nil || request.URL.Host == "" || request.URL.Scheme != "http" && request.URL.Scheme != "https" {
		return nil, exit.UsageError(errors.New("--health-url is not a URL: write it as http://127.0.0.1:8080/healthz"))
	}
	client := &http.Client{
		Transport:     &http.Transport{DisableKeepAlives: true},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return func(ctx context.Context) error {
		response, err := client.Do(request.Clone(ctx))
		if err != nil {
			return fmt.Errorf("--health-url: %w", errors.Unwrap(err))
		}
		defer response.Body.Close()
		if response.StatusCode >= http.StatusBadRequest {
			return fmt.Errorf("--health-url answers %d", response.StatusCode)
		}
		return nil
	}, nil
}
