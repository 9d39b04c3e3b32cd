package identity

import (
	"errors"
	"path"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

// openLog opens the log of node 1 in directory d.
func openLog(t testing.TB, fsys vfs.FS, cluster string) *wal.Log {
	t.Helper()
	id, err := raft.ParseClusterID(cluster)
	if err != nil {
		t.Fatal(err)
	}
	log, err := wal.Open(wal.Options{FS: fsys, Dir: "d/" + LogDir, FileBytes: 4096, Owner: wal.Owner{Cluster: id, Node: 1}})
	if err != nil {
		t.Fatal(err)
	}
	return log
}

// withLog creates a log in the directory and passes it to use.
func withLog(use func(*wal.Log) error) func(testing.TB, vfs.FS) {
	return func(t testing.TB, fsys vfs.FS) {
		log := openLog(t, fsys, first)
		if err := errors.Join(use(log), log.Close()); err != nil {
			t.Fatal(err)
		}
	}
}

func nothing(*wal.Log) error { return nil }

// TestRemains checks directories without IDENTITY. Leftovers of an interrupted first start are
// accepted; ledger data is rejected and described.
func TestRemains(t *testing.T) {
	folder := func(name string) func(testing.TB, vfs.FS) {
		return func(t testing.TB, fsys vfs.FS) {
			if err := fsys.MkdirAll("d/" + name); err != nil {
				t.Fatal(err)
			}
		}
	}
	for name, tc := range map[string]struct {
		make  func(testing.TB, vfs.FS)
		found string // empty for a new directory
	}{
		"empty":          {make: func(testing.TB, vfs.FS) {}},
		"other files":    {make: func(t testing.TB, fsys vfs.FS) { put(t, fsys, "FOUNDING", "{}") }},
		"empty folders":  {make: folder(SegmentDir)},
		"a log, unused":  {make: withLog(nothing)},
		"a manifest":     {func(t testing.TB, fsys vfs.FS) { put(t, fsys, ManifestName, "") }, "a ledger"},
		"a log, entries": {withLog(func(l *wal.Log) error { return l.Append(&raft.HardState{Term: 1}, []raft.Entry{{Index: 1, Term: 1}}) }), "node 1 of"},
		"a log, a vote":  {withLog(func(l *wal.Log) error { return l.Append(&raft.HardState{Term: 1, Vote: 1}, nil) }), "node 1 of"},
		"segments": {func(t testing.TB, fsys vfs.FS) {
			folder(SegmentDir)(t, fsys)
			put(t, fsys, SegmentDir+"/0000000000000000-0000000000000096.seg", "entries")
		}, "segments of a ledger"},
	} {
		t.Run(name, func(t *testing.T) {
			fsys := newDir(t)
			tc.make(t, fsys)
			r, err := FindRemains(fsys, "d")
			if err != nil || r.LogDamaged || (r.Found == "") != (tc.found == "") || !strings.Contains(r.Found, tc.found) {
				t.Errorf("%+v, %v", r, err)
			}
			cluster, err := ClusterOf(fsys, "d")
			if cluster != "" || errors.As(err, new(*RefusedError)) != (tc.found != "") || tc.found == "" && err != nil {
				t.Errorf("cluster %q, %v", cluster, err)
			}
		})
	}
}

// A log whose only file has a corrupt header looks empty, so it is flagged.
func TestCorruptLogIsFlagged(t *testing.T) {
	fsys := newDir(t)
	withLog(nothing)(t, fsys)
	names, err := fsys.List("d/" + LogDir)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if path.Ext(name) == ".log" {
			put(t, fsys, LogDir+"/"+name, "not a header")
		}
	}
	if r, err := FindRemains(fsys, "d"); err != nil || r.Found != "" || !r.LogDamaged {
		t.Errorf("%+v, %v", r, err)
	}
}

// An unreadable directory is not treated as new.
func TestUnreadableIsNotNew(t *testing.T) {
	mem := newDir(t)
	withLog(nothing)(t, mem)
	for _, what := range []string{ManifestName, SegmentDir, LogDir} {
		fsys := vfs.NewInject(mem, func(op vfs.Op) vfs.Decision {
			if op.Name == "d/"+what {
				return vfs.Decision{Err: vfs.ErrInjected}
			}
			return vfs.Decision{}
		})
		if err := CheckNew(fsys, "d"); !errors.Is(err, vfs.ErrInjected) {
			t.Errorf("%s cannot be read: %v", what, err)
		}
	}
}

// A subdirectory of one node's data cannot hold another node's.
func TestNestedDataDirIsRejected(t *testing.T) {
	fsys := newDir(t)
	put(t, fsys, FileName, "{}")
	for dir, part := range map[string]bool{"d/wal": true, "d/segments/": true, "d/cold": true, "d/node-2": false, "wal": false} {
		if err := CheckNew(fsys, dir); errors.As(err, new(*RefusedError)) != part || !part && err != nil {
			t.Errorf("%s: %v", dir, err)
		}
	}
}
