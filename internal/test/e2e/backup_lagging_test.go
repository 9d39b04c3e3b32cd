package e2e

import (
	"archive/tar"
	"bytes"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// snapshotFiles returns the files of a node's snapshot, and its manifest.
func (s *process) snapshotFiles() (map[string][]byte, *manifest.State) {
	out := make(map[string][]byte)
	files := tar.NewReader(bytes.NewReader(s.do("POST", "/v1/admin/backup", nil).wantStatus(200).body))
	for h, err := files.Next(); err == nil; h, err = files.Next() {
		out[h.Name], _ = io.ReadAll(files)
	}
	state, err := manifest.Decode(out["manifest"])
	if err != nil {
		s.t.Fatal(err)
	}
	return out, state
}

// TestBackupOfLaggingMember covers a member that has not yet built a compaction recorded in the
// log. Its snapshot is a valid backup but must not replace one that includes the compaction; the
// next endpoint is tried instead. The window is short, so the test assembles the snapshot itself.
func TestBackupOfLaggingMember(t *testing.T) {
	s := start(t, options{env: smallFiles()})
	for _, key := range []string{"a", "b"} {
		s.put(key, "1")
		s.seal()
	}
	files, unmerged := s.snapshotFiles()
	s.do("POST", "/v1/admin/compact?full=1", nil).wantStatus(200)
	s.put("c", "1")
	later, state := s.snapshotFiles()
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
		out := tar.NewWriter(w)
		defer out.Close()
		for _, name := range names {
			_ = out.WriteHeader(&tar.Header{Name: name, Size: int64(len(files[name]))})
			_, _ = out.Write(files[name])
		}
	}))
	defer lagging.Close()

	place, dir := testBucket{url: t.TempDir()}, t.TempDir()
	place.restore(t, dir, place.runJSON(t, "backup", place.url, "--endpoint", lagging.URL))
	key := strings.TrimSpace(string(s.get("/checkpoint/key").body))
	place.wantExit(t, 0, "", "audit", "--key", key, "--bucket", place.url)
	place.wantExit(t, 0, "", "verify", "a", "--latest", "--key", key, "--bucket", place.url)
	for _, o := range []options{{dir: dir}, {args: []string{"--restore-from", place.url}}} {
		r := start(t, o)
		r.put("d", "1")
		r.do("POST", "/v1/admin/compact?full=1", nil).wantStatus(200)
		r.get("/v1/kv/a").wantBody("1")
		r.get("/v1/proof/latest/a").wantStatus(200)
	}

	place.runJSON(t, "backup", place.url, "--endpoint", s.url(""))
	place.wantExit(t, 1, "has been compacted", "backup", place.url, "--endpoint", lagging.URL)
	place.wantExit(t, 0, "retrying", "backup", place.url, "--endpoint", lagging.URL+","+s.url(""))
}
