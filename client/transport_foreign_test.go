package client

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestGatewayPageIsNotASuccessfulExpiry(t *testing.T) {
	gateway := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `{"status":"maintenance"}`)
	}))
	defer gateway.Close()
	c, err := New([]string{gateway.URL}, Options{Rounds: 1})
	if err != nil {
		t.Fatal(err)
	}
	_, expireErr := c.Expire(t.Context(), ExpiryOptions{})
	for name, err := range map[string]error{"Expire": expireErr, "ResumeExpiry": c.ResumeExpiry(t.Context())} {
		if err == nil || !strings.Contains(err.Error(), "not a ledger's response") {
			t.Errorf("%s returned %v", name, err)
		}
	}
}
