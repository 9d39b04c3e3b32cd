package e2e

import (
	"context"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// A TestBucket is a bucket and the settings that processes need to use it.
type TestBucket struct {
	URL       string
	Env       []string       // for the publishing node
	ReaderEnv []string       // for readers
	Store     objstore.Store // for direct access by the test
}

// Scribe runs a CLI command directly against the bucket.
func (s *TestBucket) Scribe(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	return Run(t, s.ReaderEnv, "scribe", append(args, "--bucket", s.URL)...)
}

// StartReader starts a read-only node on the bucket.
func (s *TestBucket) StartReader(t *testing.T) *Process {
	t.Helper()
	return Start(t, Options{Args: []string{"--read-only", "--bucket", s.URL},
		Env: append([]string{"SCRIBE_ARCHIVE_REFRESH=30ms"}, s.ReaderEnv...)})
}

// Publish uploads and publishes all sealed segments.
func (s *Process) Publish() (size uint64) {
	s.T.Helper()
	var out TierResponse
	s.Do("POST", "/v1/admin/tier", nil).WantStatus(200).Decode(&out)
	segments := s.Segments()
	if through := segments[len(segments)-1].LastSeq + 1; out.Waiting != 0 || out.Published != through {
		s.T.Fatalf("tier: %+v; %d entries are in segments", out, through)
	}
	return out.Published
}

// CheckCLIReads checks that the CLI reads values from the bucket.
func (s *TestBucket) CheckCLIReads(t *testing.T, values map[string]string, state string) {
	t.Helper()
	for _, key := range []string{"k000", "k079", "large"} {
		if code, out, stderr := s.Scribe(t, "get", key); code != 0 || out != values[key] {
			t.Errorf("get %s: exit %d, %d bytes, %s", key, code, len(out), stderr)
		}
	}
	if code, _, stderr := s.Scribe(t, "get", "k007"); code != 1 || !strings.Contains(stderr, "key_not_found") {
		t.Errorf("get of a deleted key: exit %d, %s", code, stderr)
	}
	if code, out, stderr := s.Scribe(t, "history", "k007"); code != 0 || strings.Count(out, "\n") < 4 {
		t.Errorf("history: exit %d, %s%s", code, out, stderr)
	}
	if code, out, stderr := s.Scribe(t, "range", "--prefix", "k00", "--json"); code != 0 || strings.Count(out,
		"\n") != 9 {
		t.Errorf("range: exit %d, %s%s", code, out, stderr)
	}
	if code, out, stderr := s.Scribe(t, "verify", "large", "--state", state); code != 0 || !strings.Contains(out,
		"verified: entry") {
		t.Errorf("verify against the earlier checkpoint: exit %d, %s%s", code, out, stderr)
	}
	if code, out, stderr := s.Scribe(t, "fsck"); code != 0 || !strings.Contains(out, "clean: 0 damaged") {
		t.Errorf("fsck: exit %d, %s%s", code, out, stderr)
	}
	if code, out, stderr := s.Scribe(t, "inspect", "--entries"); code != 0 || !strings.Contains(out, "\ncheckpoint ") ||
		!strings.Contains(out, "  k079\n") {
		t.Errorf("inspect: exit %d, %s%s", code, out, stderr)
	}
	if code, _, stderr := Run(t, s.ReaderEnv, "scribe", "get", "x", "--bucket", s.URL+"/nowhere"); code != 1 || stderr == "" {
		t.Errorf("another prefix: exit %d, %s", code, stderr)
	}
	if code, _, _ := Run(t, nil, "scribe", "get", "x", "--bucket", "gs://x"); code != 2 {
		t.Errorf("unknown bucket scheme: exit %d", code)
	}
	if code, _, _ := s.Scribe(t, "get", "x", "--endpoint", "http://127.0.0.1:1"); code != 2 {
		t.Errorf("a bucket and an endpoint: exit %d", code)
	}
}

func (s *TestBucket) Fsck(t *testing.T) (code int, corruptions []Finding) {
	t.Helper()
	code, out, stderr := s.Scribe(t, "fsck", "--json")
	return code, ParseCorruptions(t, code, out, stderr)
}

func (s *TestBucket) Object(t *testing.T, key string) []byte {
	t.Helper()
	data := s.Find(t, key)
	if data == nil {
		t.Fatalf("%s not found", key)
	}
	return data
}

// Find returns the contents of an object, or nil if it does not exist.
func (s *TestBucket) Find(t *testing.T, key string) []byte {
	t.Helper()
	if _, err := s.Store.Head(context.Background(), key); err != nil {
		return nil
	}
	data, _, err := objstore.ReadAll(context.Background(), s.Store, key, 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// Replace overwrites an object with data, or deletes it if data is nil.
func (s *TestBucket) Replace(t *testing.T, key string, data []byte) {
	t.Helper()
	if err := s.Store.Delete(context.Background(), key); err != nil {
		t.Fatal(err)
	}
	if data != nil {
		if _, err := s.Store.Put(context.Background(), key, objstore.BytesBody(data), objstore.PutOptions{}); err != nil {
			t.Fatal(err)
		}
	}
}
