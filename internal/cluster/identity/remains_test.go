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

// openLog opens the log of node 1 of a cluster in d.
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

// withLog gives the directory a log, in which use writes.
func withLog(use func(*wal.Log) error) func(testing.TB, vfs.FS) {
	return func(t testing.TB, fsys vfs.FS) {
		log := openLog(t, fsys, first)
		if err := errors.Join(use(log), log.Close()); err != nil {
			t.Fatal(err)
		}
	}
}

func nothing(*wal.Log) error { return nil }

// TestRemains judges directories without IDENTITY: what a first start leaves that was cut short is none of a ledger's remains,
// and all else is refused, in words that name it.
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
		found string // empty: the directory is new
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

// TestDamagedLogMayHaveHeldSomething: a log whose only file has a damaged header seems to be empty.
func TestDamagedLogMayHaveHeldSomething(t *testing.T) {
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

// TestUnreadableIsNotNew: a directory is new when there is nothing, not when nobody can tell what there is.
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

// TestPartOfADirectory: a folder of a node's data is no place for another node's.
func TestPartOfADirectory(t *testing.T) {
	fsys := newDir(t)
	put(t, fsys, FileName, "{}")
	for dir, part := range map[string]bool{"d/wal": true, "d/segments/": true, "d/cold": true, "d/node-2": false, "wal": false} {
		if err := CheckNew(fsys, dir); errors.As(err, new(*RefusedError)) != part || !part && err != nil {
			t.Errorf("%s: %v", dir, err)
		}
	}
}
