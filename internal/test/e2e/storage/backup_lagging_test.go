package storage

import (
	"archive/tar"
	"bytes"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// snapshotFiles returns the files of a node's snapshot, and its manifest.
func snapshotFiles(s *e2e.Process) (map[string][]byte, *manifest.State) {
	out := make(map[string][]byte)
	files := tar.NewReader(bytes.NewReader(s.Do("POST", "/v1/admin/backup", nil).WantStatus(200).Body))
	for h, err := files.Next(); err == nil; h, err = files.Next() {
		out[h.Name], _ = io.ReadAll(files)
	}
	state, err := manifest.Decode(out["manifest"])
	if err != nil {
		s.T.Fatal(err)
	}
	return out, state
}

// TestBackupOfLaggingMember covers a member that has not yet built a compaction recorded in the
// log. Its snapshot is a valid backup but must not replace one that includes the compaction; the
// next endpoint is tried instead. The window is short, so the test assembles the snapshot itself.
func TestBackupOfLaggingMember(t *testing.T) {
	t.Parallel()
	s := e2e.Start(t, e2e.Options{Env: e2e.SmallFiles()})
	for _, key := range []string{"a", "b"} {
		s.Put(key, "1")
		s.Seal()
	}
	files, unmerged := snapshotFiles(s)
	s.Do("POST", "/v1/admin/compact?full=1", nil).WantStatus(200)
	s.Put("c", "1")
	later, state := snapshotFiles(s)
	maps.Copy(files, later)
	state.Segments = append(unmerged.Segments[:2], state.Segments[1:]...)
	if err := state.Validate(); err != nil || len(state.Segments) != 4 || len(state.Recorded) != 2 {
		t.Fatalf("%v: %+v", err, state)
	}
	files["manifest"] = state.Encode()
	names := []string{"ledger.json", "checkpoint", "manifest", "nodes", "leaves"}
	for _, g := range state.Segments {
		names = append(names, objstore.SegmentName(g.FirstSeq, g.LastSeq, g.Root))
	}
	lagging := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/x-tar")
		out := tar.NewWriter(w)
		defer out.Close()
		for _, name := range names {
			_ = out.WriteHeader(&tar.Header{Name: name, Size: int64(len(files[name]))})
			_, _ = out.Write(files[name])
		}
	}))
	defer lagging.Close()

	place, dir := e2e.TestBucket{URL: t.TempDir()}, t.TempDir()
	place.Restore(t, dir, place.RunJSON(t, "backup", place.URL, "--endpoint", lagging.URL))
	key := strings.TrimSpace(string(s.Get("/checkpoint/key").Body))
	place.WantExit(t, 0, "", "audit", "--verifier-key", key, "--bucket", place.URL)
	place.WantExit(t, 0, "", "verify", "a", "--latest", "--verifier-key", key, "--bucket", place.URL)
	for _, o := range []e2e.Options{{Dir: dir}, {Args: []string{"--restore-from", place.URL}}} {
		r := e2e.Start(t, o)
		r.Put("d", "1")
		r.Do("POST", "/v1/admin/compact?full=1", nil).WantStatus(200)
		r.Get("/v1/kv/a").WantBody("1")
		r.Get("/v1/proof/latest/a").WantStatus(200)
	}

	place.RunJSON(t, "backup", place.URL, "--endpoint", s.URL(""))
	place.WantExit(t, 1, "has been compacted", "backup", place.URL, "--endpoint", lagging.URL)
	place.WantExit(t, 0, "retrying", "backup", place.URL, "--endpoint", lagging.URL+","+s.URL(""))
}
