package recovery

import (
	"bytes"
	"errors"
	"fmt"
	"path"
	"strings"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

// Package node tests recovered nodes in a cluster, and power loss during a recovery.

// stopped returns the directory, size and root of a single node that wrote ten entries and stopped.
func stopped(t *testing.T) (fsys *vfs.Mem, size uint64, root merkle.Hash) {
	t.Helper()
	fsys = vfs.NewMem()
	n, err := node.Open(node.Options{FS: fsys, Dir: "data", NodeID: 1, Seed: 5, RaftAddr: "a:1",
		WAL: wal.Options{FileBytes: 64 << 10}})
	if err != nil {
		t.Fatal(err)
	}
	for i := range 10 {
		if _, err := n.Write(t.Context(), &ledger.Command{Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: []byte{byte(i)}, Value: []byte("v")}}}); err != nil {
			t.Fatal(err)
		}
	}
	size, root = n.Ledger().Root()
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	return fsys, size, root
}

// contents returns all files below dir, except the lock file.
func contents(t *testing.T, fsys vfs.FS, dir string) map[string][]byte {
	t.Helper()
	out := make(map[string][]byte)
	names, err := fsys.List(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		file := path.Join(dir, name)
		if b, err := vfs.ReadFile(fsys, file, 1<<30); err == nil && name != identity.LockName {
			out[file] = b
		} else if err != nil {
			for file, b := range contents(t, fsys, file) {
				out[file] = b
			}
		}
	}
	return out
}

// Prepare changes nothing, and sees the entries that exist only in the log.
func TestPrepareChangesNothing(t *testing.T) {
	fsys, size, root := stopped(t)
	was := contents(t, fsys, "data")
	r, err := Prepare(Options{FS: fsys, Dir: "data", Members: []bootstrap.InitialMember{{NodeID: 1, RaftAddr: "b:1"}}})
	if err != nil {
		t.Fatal(err)
	}
	if s := r.Survivor; s.Entries != size || s.Root != root || s.Unread != "" || s.RaftAddr != "a:1" || r.Plan.Nothing {
		t.Errorf("%+v, of %d entries with root %s", s, size, root)
	}
	if _, err := Prepare(Options{FS: fsys, Dir: "data"}); !errors.Is(err, vfs.ErrLocked) {
		t.Errorf("a second recovery beside it: %v", err)
	}
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	is := contents(t, fsys, "data")
	if len(is) != len(was) || len(is) < 3 {
		t.Errorf("%d files, and %d before", len(is), len(was))
	}
	for file, b := range was {
		if !bytes.Equal(is[file], b) {
			t.Errorf("%s is another one", file)
		}
	}
}

// An unrecoverable directory is rejected with the reason, and gets no lock file.
func TestUnrecoverableDirectories(t *testing.T) {
	fsys, _, _ := stopped(t)
	note := func(name string) func(t *testing.T, fsys *vfs.Mem) {
		return func(t *testing.T, fsys *vfs.Mem) {
			if err := vfs.WriteFileAtomic(fsys, "data", name, []byte("for a reason\n")); err != nil {
				t.Fatal(err)
			}
		}
	}
	for wantErr, change := range map[string]func(*testing.T, *vfs.Mem){
		"the IDENTITY file is missing": func(t *testing.T, fsys *vfs.Mem) {
			if err := fsys.Remove("data/" + identity.FileName); err != nil {
				t.Fatal(err)
			}
		},
		"according to the file REBUILD": note(identity.RebuildName),
	} {
		disk := fsys.CrashClone(vfs.CrashOptions{Keep: vfs.KeepAll})
		if err := disk.Remove("data/" + identity.LockName); err != nil {
			t.Fatal(err)
		}
		change(t, disk)
		_, err := Prepare(Options{FS: disk, Dir: "data"})
		var rejected *identity.RefusedError
		if !errors.As(err, &rejected) || rejected.Dir != "data" || !strings.Contains(err.Error(), wantErr) {
			t.Errorf("%q: %v", wantErr, err)
		}
		if _, err := disk.Stat("data/" + identity.LockName); err == nil {
			t.Errorf("%q: it was locked", wantErr)
		}
	}
}

func TestReplayWithEvictedSegments(t *testing.T) {
	fsys, store := vfs.NewMem(), objstore.NewMem(objstore.MemOptions{})
	opts := options(fsys)
	opts.Tier = &tier.Options{Store: store, Ranges: objstore.NewRanges(store, objstore.RangesOptions{})}
	n, err := node.Open(opts)
	testkit.NoError(t, err)
	_, written := n.Write(t.Context(), put("evicted"))
	_, sealed := n.Seal(t.Context())
	_, evicted := n.Tier(t.Context(), true)
	_, logged := n.Write(t.Context(), put("logged"))
	size, root := n.Ledger().Root()
	testkit.NoError(t, errors.Join(written, sealed, evicted, logged, n.Close()))

	_, l, err := Replay(fsys, "data")
	testkit.NoError(t, err)
	defer l.Close()
	if got, err := l.RootAt(size); err != nil || got != root {
		t.Errorf("the root is %s, %v; want %s", got, err, root)
	}
}

func TestReplayOfSeveralBatches(t *testing.T) {
	fsys := vfs.NewMem()
	n, err := node.Open(options(fsys))
	testkit.NoError(t, err)
	var writers sync.WaitGroup
	for i := range replayBatch + 10 { // concurrently, so that they share syncs
		writers.Go(func() {
			if _, err := n.Write(t.Context(), put(fmt.Sprint(i))); err != nil {
				t.Error(err)
			}
		})
	}
	writers.Wait()
	size, root := n.Ledger().Root()
	testkit.NoError(t, n.Close())

	_, l, err := Replay(fsys, "data")
	testkit.NoError(t, err)
	defer l.Close()
	if got, err := l.RootAt(size); err != nil || got != root {
		t.Errorf("the root is %s, %v; want %s", got, err, root)
	}
}
