package client

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
)

func TestErrorsNameTheWebProxy(t *testing.T) {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "Access denied", http.StatusForbidden)
	}))
	defer proxy.Close()
	withSecret := &url.URL{Scheme: "http", User: url.UserPassword("ann", "s3cret"), Host: proxy.Listener.Addr().String()}
	transport := &http.Transport{Proxy: http.ProxyURL(withSecret)}
	defer transport.CloseIdleConnections()
	// The proxy answers the request itself over HTTP, and denies the tunnel for HTTPS.
	for _, endpoint := range []string{"http://ledger.test", "https://ledger.test"} {
		c, err := New([]string{endpoint}, Options{HTTPClient: &http.Client{Transport: transport}, Rounds: 1})
		if err != nil {
			t.Fatal(err)
		}
		_, err = c.Status(t.Context())
		if err == nil {
			t.Fatalf("%s: the call has succeeded", endpoint)
		}
		text := err.Error()
		if !strings.Contains(text, proxy.URL) || !strings.Contains(text, "ledger.test to NO_PROXY") || strings.Contains(text, "s3cret") {
			t.Errorf("%s: %s", endpoint, text)
		}
	}
}
