package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

func TestUIServesItsPage(t *testing.T) {
	wantFailure(t, []string{"ui", "a{b"}, exit.Usage, `Name is "a{b"`)
	wantFailure(t, []string{"ui", "-n", "a/b"}, exit.Usage, `Namespace is "a/b"`)

	url, interrupt := serve(t, "ui", "--redis", redistest.Single(t))
	defer http.DefaultClient.CloseIdleConnections()
	resp, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	body, _ := io.ReadAll(resp.Body)
	_ = resp.Body.Close()
	if resp.StatusCode != http.StatusOK || !strings.Contains(string(body), "<h1>Elections</h1>") {
		t.Errorf("GET / answers %s\n%s", resp.Status, body)
	}
	if code := interrupt(); code != exit.OK {
		t.Errorf("interrupted: exit code %d", code)
	}
}

func TestUIBehindAProxyServesOnlyTheAllowedHosts(t *testing.T) {
	redis := "--redis=" + redistest.Single(t)
	for _, bad := range []string{"https://redlock.example.com", "*.example.com", "redlock.example.com/ui", "--listen"} {
		wantFailure(t, []string{"ui", redis, "--allow-host", bad}, exit.Usage, "--allow-host is \""+bad)
	}
	hosts := []string{"localhost", "redlock.example.com", "Redlock.example.com:8443", "second.example", "a.redlock.example.com", "other.example"}
	for flag, served := range map[string]int{"--allow-host=": 1, "--allow-host=REDLOCK.example.com, second.example:443": 4} {
		address, _ := serve(t, "ui", redis, flag)
		target, err := url.Parse(address)
		must.Succeed(t, err)
		proxy := httputil.NewSingleHostReverseProxy(target) // It keeps the header Host.
		for i, host := range hosts {
			w := httptest.NewRecorder()
			proxy.ServeHTTP(w, httptest.NewRequest("GET", "http://"+host+"/", nil))
			isRefused := w.Code == http.StatusMisdirectedRequest && strings.Contains(w.Body.String(), "--allow-host")
			if i < served && w.Code != http.StatusOK || i >= served && !isRefused {
				t.Errorf("with %s, %s gets %d: %.100s", flag, host, w.Code, w.Body)
			}
		}
	}
	http.DefaultClient.CloseIdleConnections()
}
