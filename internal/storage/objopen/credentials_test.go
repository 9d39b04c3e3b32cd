package objopen_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/storage/objopen"
)

// A store follows its credential files, and keeps its credentials while a file is empty.
func TestCredentialFilesAreReread(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "credentials")
	for name, value := range map[string]string{"HOME": dir, "AWS_SHARED_CREDENTIALS_FILE": file, "AWS_CONFIG_FILE": "",
		"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": "", "AWS_PROFILE": "", "AWS_WEB_IDENTITY_TOKEN_FILE": "",
		"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI": "", "AWS_CONTAINER_CREDENTIALS_FULL_URI": "", "AWS_EC2_METADATA_DISABLED": "true"} {
		t.Setenv(name, value)
	}
	var signature atomic.Value
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		signature.Store(r.Header.Get("Authorization"))
		w.WriteHeader(http.StatusNotFound)
	}))
	defer server.Close()
	for format, s3 := range map[string]config.S3{
		"\ufeffID\r\n": {AccessKeyID: "first", AccessKeyIDFile: file, SecretAccessKey: "secret"},
		"[default]\naws_access_key_id = ID\naws_secret_access_key = secret\n": {},
	} {
		save := func(text string) {
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		save(strings.Replace(format, "ID", "first", 1))
		s3.Bucket, s3.Endpoint, s3.PathStyle = "b", server.URL, true
		tier := config.Tier{Backend: "s3", S3: s3}
		store, err := objopen.Store(tier, objopen.Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer objopen.Close(store)
		var failed atomic.Bool
		objopen.RenewCredentials(store, tier, func(_ []string, err error) { failed.Store(err != nil) })
		await := func(id string, wantFailure bool) {
			t.Helper()
			for end := time.Now().Add(30 * time.Second); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
				signature.Store("")
				_, _ = store.Get(t.Context(), "k", 0, 1) // only the signature matters
				if strings.Contains(signature.Load().(string), "Credential="+id+"/") && failed.Load() == wantFailure {
					return
				}
			}
			t.Fatalf("%q: no request was signed by %s", format, id)
		}
		await("first", false)
		save("")
		await("first", true)
		save(strings.Replace(format, "ID", "second", 1))
		await("second", false)
	}
}
