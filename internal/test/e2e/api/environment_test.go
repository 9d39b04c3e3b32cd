package api

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func TestRotatedLogFileIsReopened(t *testing.T) {
	file := filepath.Join(t.TempDir(), "log")
	s := e2e.Start(t, e2e.Options{Env: []string{"SCRIBE_LOG_FILE=" + file}})
	if err := os.Rename(file, file+".1"); err != nil {
		t.Fatal(err)
	}
	s.Signal(syscall.SIGHUP)
	e2e.Eventually(t, func() string {
		if text, _ := os.ReadFile(file); !strings.Contains(string(text), "msg=reloaded") {
			return "the reload was not logged to a new file"
		}
		return ""
	})
}

// TestLogCollectorExits checks that a node survives when the reader of its stderr exits after the
// banner.
func TestLogCollectorExits(t *testing.T) {
	const collector = `mkfifo "$0"; { sed '/  API  /q' <"$0"; echo the collector has gone; } & exec "$@" 2>"$0"`
	s := e2e.Start(t, e2e.Options{Wrap: []string{"sh", "-c", collector, filepath.Join(t.TempDir(), "pipe")}})
	s.AwaitLine("the collector has gone")
	s.Put("a", "1")
	s.Seal() // writes to the log
	s.Put("a", "2")
}

func TestStoreCredentialsAreReloaded(t *testing.T) {
	var signed atomic.Value
	store := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		signed.Store(r.Header.Get("Authorization"))
		w.WriteHeader(http.StatusForbidden)
	}))
	defer store.Close()
	file := filepath.Join(t.TempDir(), "id")
	var s *e2e.Process
	for _, id := range []string{"first", "second"} {
		if err := os.WriteFile(file, []byte(id), 0o600); err != nil {
			t.Fatal(err)
		}
		if s == nil {
			s = e2e.Launch(t, e2e.Options{Args: []string{"--read-only", "--bucket", "s3://bucket"}, Env: []string{"SCRIBE_ARCHIVE_REFRESH=1s",
				"SCRIBE_TIER_S3_ENDPOINT=" + store.URL, "SCRIBE_TIER_S3_PATH_STYLE=1", "SCRIBE_TIER_S3_ACCESS_KEY_ID_FILE=" + file,
				"SCRIBE_TIER_S3_SECRET_ACCESS_KEY=secret"}})
		} else {
			s.Signal(syscall.SIGHUP)
		}
		e2e.Eventually(t, func() string {
			if by, _ := signed.Load().(string); !strings.Contains(by, "Credential="+id+"/") {
				return "no request is signed by " + id
			}
			return ""
		})
	}
}
