package s3store_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tier/objstore/s3store"
)

// TestChainIsSilent checks that credential lookup problems are returned as errors and not logged to
// stderr.
func TestChainIsSilent(t *testing.T) {
	forbidden := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusForbidden)
	}))
	defer forbidden.Close()
	dir := t.TempDir()
	for name, value := range map[string]string{"AWS_EC2_METADATA_SERVICE_ENDPOINT": forbidden.URL, "HOME": dir,
		"AWS_CONFIG_FILE": filepath.Join(dir, "config"), "AWS_SHARED_CREDENTIALS_FILE": filepath.Join(dir, "credentials"),
		"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": "", "AWS_PROFILE": "", "AWS_WEB_IDENTITY_TOKEN_FILE": "",
		"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI": "", "AWS_CONTAINER_CREDENTIALS_FULL_URI": "",
		"AWS_EC2_METADATA_DISABLED": ""} {
		t.Setenv(name, value)
	}
	captured, err := os.Create(filepath.Join(dir, "said"))
	if err != nil {
		t.Fatal(err)
	}
	defer captured.Close()
	stderr := os.Stderr
	os.Stderr = captured
	defer func() { os.Stderr = stderr }()
	s, err := s3store.New(s3store.Options{Bucket: "b", Endpoint: forbidden.URL, PathStyle: true})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if _, err := s.Get(t.Context(), "k", 0, objstore.Rest); err == nil {
		t.Error("credentials were found")
	}
	if b, err := os.ReadFile(captured.Name()); err != nil || len(b) > 0 {
		t.Errorf("on standard error: %s, %v", b, err)
	}
}

// TestHungCredentialProvider checks that a provider that never responds to one request does not
// block all later ones.
func TestHungCredentialProvider(t *testing.T) {
	var asked atomic.Int64
	released := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path != "/credentials":
			w.WriteHeader(http.StatusNotFound)
		case asked.Add(1) == 1:
			<-released
		default:
			_, _ = io.WriteString(w, `{"AccessKeyId":"id","SecretAccessKey":"secret"}`)
		}
	}))
	defer server.Close()
	defer close(released)
	dir := t.TempDir()
	for name, value := range map[string]string{"HOME": dir, "AWS_EC2_METADATA_DISABLED": "true",
		"AWS_CONFIG_FILE": filepath.Join(dir, "config"), "AWS_SHARED_CREDENTIALS_FILE": filepath.Join(dir, "credentials"),
		"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": "", "AWS_PROFILE": "", "AWS_WEB_IDENTITY_TOKEN_FILE": "",
		"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI": "", "AWS_CONTAINER_CREDENTIALS_FULL_URI": server.URL + "/credentials"} {
		t.Setenv(name, value)
	}
	s, err := s3store.New(s3store.Options{Bucket: "b", Endpoint: server.URL, PathStyle: true, Timeout: 200 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	s.SetRefresh(func() { <-released }) // credential files on a hung mount
	for range 50 {
		if _, err = s.Head(t.Context(), "k"); asked.Load() > 1 && !errors.Is(err, context.DeadlineExceeded) {
			return
		}
	}
	t.Errorf("the provider was asked %d times: %v", asked.Load(), err)
}
