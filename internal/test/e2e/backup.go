package e2e

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// BackupReport is the --json output of scribe backup, restore and fsck.
type BackupReport struct {
	Entries, Segments, Copied int
	Root                      string
	Signed                    bool
	CopiedBytes               int64 `json:"copied_bytes"`
}

// RunJSON runs a command with the bucket's credentials, requires success and decodes the report.
func (s *TestBucket) RunJSON(t *testing.T, args ...string) (r BackupReport) {
	t.Helper()
	code, out, errs := Run(t, s.ReaderEnv, "scribe", append(args, "--json")...)
	if err := json.Unmarshal([]byte(out), &r); code != 0 || err != nil {
		t.Fatalf("scribe %v: exit status %d, %v\n%s%s", args, code, err, out, errs)
	}
	return r
}

// WantExit runs a command that must exit with status and print text.
func (s *TestBucket) WantExit(t *testing.T, status int, text string, args ...string) {
	t.Helper()
	if code, out, errs := Run(t, s.ReaderEnv, "scribe", args...); code != status || !strings.Contains(out+errs, text) {
		t.Fatalf("scribe %v: exit status %d, want %d and %q\n%s%s", args, code, status, text, out, errs)
	}
}

func (s *TestBucket) SegmentNames(t *testing.T) (names []string) {
	t.Helper()
	page, err := s.Store.List(t.Context(), objstore.SegmentPrefix, "", 0)
	if err != nil && !errors.Is(err, objstore.ErrNoBucket) {
		t.Fatal(err)
	}
	for _, o := range page.Objects {
		names = append(names, o.Key)
	}
	return names
}

// Restore restores the bucket into dir. Both the backup and the directory must pass fsck with the
// root in want.
func (s *TestBucket) Restore(t *testing.T, dir string, want BackupReport) {
	t.Helper()
	for _, args := range [][]string{{"fsck", "--bucket", s.URL}, {"restore", s.URL, dir}, {"fsck", dir}} {
		if got := s.RunJSON(t, args...); got.Root != want.Root || got.Entries != want.Entries {
			t.Fatalf("scribe %v: got %+v, want %+v", args, got, want)
		}
	}
}

// WantPrefix checks that the backup is a prefix of the node's ledger.
func (s *Process) WantPrefix(r BackupReport) {
	s.T.Helper()
	if a := s.Get(fmt.Sprint("/v1/proof/consistency?from=0&to=", r.Entries)).WantStatus(200); !bytes.Contains(a.Body, []byte(r.Root)) {
		s.T.Fatalf("the backup has root %s, and the ledger %s", r.Root, a.Body)
	}
}

// KillHalfWay sends scribe backup three quarters of a snapshot and kills it once it has stored a
// segment.
func (s *TestBucket) KillHalfWay(t *testing.T, from *Process) {
	snapshot := from.Do("POST", "/v1/admin/backup", nil).WantStatus(200).Body
	killed := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/x-tar")
		_, _ = w.Write(snapshot[:len(snapshot)*3/4])
		<-killed
	}))
	defer server.Close()
	defer close(killed)
	cmd := exec.CommandContext(t.Context(), filepath.Join(BinDir(), "scribe"), "backup", s.URL, "--endpoint", server.URL)
	cmd.Env = append(CleanEnv(), s.ReaderEnv...)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	whole := 0 // complete segments sent; once they are stored, no upload is in flight
	for files := tar.NewReader(bytes.NewReader(snapshot[:len(snapshot)*3/4-4096])); ; {
		h, err := files.Next()
		if _, cut := io.Copy(io.Discard, files); err != nil || cut != nil {
			break
		}
		whole += strings.Count(h.Name, objstore.SegmentPrefix)
	}
	Eventually(t, func() string {
		if n := len(s.SegmentNames(t)); n < max(whole, 1) {
			return fmt.Sprintf("%d of %d segments are stored", n, whole)
		}
		return ""
	})
	_ = cmd.Process.Kill()
	_ = cmd.Wait()
}
