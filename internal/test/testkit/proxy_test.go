package testkit

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/iotest"
)

func TestProxyNeverReadsPastTheBody(t *testing.T) {
	const body = "payment"
	echo := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		received, _ := io.ReadAll(r.Body)
		w.Write(received)
	}))
	defer echo.Close()
	target, err := url.Parse(echo.URL)
	NoError(t, err)

	closedAtItsEnd := io.MultiReader(strings.NewReader(body), iotest.ErrReader(http.ErrBodyReadAfterClose))
	request := httptest.NewRequest(http.MethodPost, "/", closedAtItsEnd)
	request.ContentLength = int64(len(body))
	response := httptest.NewRecorder()
	NewProxy(target).ServeHTTP(response, request)

	if response.Code != http.StatusOK || response.Body.String() != body {
		t.Errorf("got %d %q, want 200 %q", response.Code, response.Body, body)
	}
}
