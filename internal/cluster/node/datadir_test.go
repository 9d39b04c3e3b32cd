package node

import (
	"context"
	"errors"
	"path"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/vfs"
)

// identityName is the file that identifies the owner of a data directory.
const identityName = identity.FileName

// newUsedDirectory returns the directory of a node that was bootstrapped, accepted a write and was
// stopped.
func newUsedDirectory(t *testing.T, id uint64) (*vfs.Mem, *identity.Record) {
	t.Helper()
	fsys := vfs.NewMem()
	opts := testOptions(fsys)
	opts.NodeID = id
	n := openNode(t, opts)
	if _, err := n.Write(context.Background(), put("key", "value")); err != nil {
		t.Fatal(err)
	}
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	return fsys, n.identity.Record
}

// moveLog replaces the log in to with the log in from.
func moveLog(t *testing.T, from, to vfs.FS) {
	t.Helper()
	for _, fsys := range []vfs.FS{to, from} {
		names, err := fsys.List("data/wal")
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range names {
			if fsys == to {
				err = to.Remove(path.Join("data/wal", name))
			} else if b, rerr := vfs.ReadFile(from, path.Join("data/wal", name), 1<<20); rerr != nil {
				err = rerr
			} else {
				err = vfs.WriteFileAtomic(to, "data/wal", name, b)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	}
}

// mustReject checks that Open rejects the directory with an error that contains all the words.
func mustReject(t *testing.T, opts Options, words ...string) {
	t.Helper()
	n, err := Open(opts)
	if err == nil {
		n.Close()
		t.Fatal("the directory was accepted")
	}
	var rejected *identity.RefusedError
	if !errors.As(err, &rejected) {
		t.Fatalf("got %v, want a RefusedError", err)
	}
	for _, word := range words {
		if !strings.Contains(err.Error(), word) {
			t.Errorf("%v\ndoes not contain %q", err, word)
		}
	}
}

// TestLogOfAnotherNode substitutes the log of a node from another cluster, with the same and with a
// different node ID, and the log of another node of the same cluster.
func TestLogOfAnotherNode(t *testing.T) {
	other, otherID := newUsedDirectory(t, 2)
	for _, id := range []uint64{1, 2} {
		fsys, own := newUsedDirectory(t, id)
		moveLog(t, other, fsys)
		opts := testOptions(fsys)
		opts.NodeID = id
		mustReject(t, opts, otherID.ClusterID, own.ClusterID, "log directory wal")
	}
	fsys, own := newUsedDirectory(t, 1)
	sibling := *own
	sibling.NodeID = 2
	if err := sibling.Write(fsys, "data"); err != nil {
		t.Fatal(err)
	}
	opts := testOptions(fsys)
	opts.NodeID = 2
	mustReject(t, opts, "node 1 of", "node 2 of")
	if err := own.Write(fsys, "data"); err != nil {
		t.Fatal(err)
	}
	openNode(t, testOptions(fsys))
}

// TestLogWithoutIdentity checks that no cluster is bootstrapped on a log that has been used.
func TestLogWithoutIdentity(t *testing.T) {
	fsys, own := newUsedDirectory(t, 1)
	if err := fsys.Remove("data/" + identityName); err != nil {
		t.Fatal(err)
	}
	mustReject(t, testOptions(fsys), own.ClusterID, identityName)
}

// TestSegmentsWithoutIdentity checks that no cluster is bootstrapped on leftover segments, and that
// they are kept.
func TestSegmentsWithoutIdentity(t *testing.T) {
	fsys := vfs.NewMem()
	if err := fsys.MkdirAll("data/segments"); err != nil {
		t.Fatal(err)
	}
	const left = "0000000000000000-0000000000000096.seg"
	if err := vfs.WriteFileAtomic(fsys, "data/segments", left, []byte("entries")); err != nil {
		t.Fatal(err)
	}
	mustReject(t, testOptions(fsys), "segments of a ledger", identityName)
	if _, err := identity.ClusterOf(fsys, "data"); err == nil {
		t.Error("ClusterOf treats the directory as new")
	}
	if _, err := fsys.Stat("data/segments/" + left); err != nil {
		t.Error(err)
	}
}

// TestNestedDataDirectory checks that a subdirectory of a node's data cannot be another node's data
// directory.
func TestNestedDataDirectory(t *testing.T) {
	fsys, _ := newUsedDirectory(t, 1)
	for _, dir := range []string{"data/wal", "data/segments/", "data/cold"} {
		opts := testOptions(fsys)
		opts.Dir = dir
		mustReject(t, opts, "a part of the data directory data;")
	}
	opts := testOptions(fsys)
	opts.Dir = "data/node-2"
	openNode(t, opts)
}

// TestInterruptedFirstStart checks that the same node completes a first start that was interrupted
// before IDENTITY was written, with the cluster ID from the log.
func TestInterruptedFirstStart(t *testing.T) {
	cut := func(op vfs.Op) vfs.Decision {
		if strings.HasPrefix(op.Name, "data/"+identityName) && op.Kind == vfs.OpCreate {
			return vfs.Decision{Err: vfs.ErrInjected}
		}
		return vfs.Decision{}
	}
	fsys := vfs.NewMem()
	if n, err := Open(testOptions(vfs.NewInject(fsys, cut))); !errors.Is(err, vfs.ErrInjected) {
		if err == nil {
			n.Close()
		}
		t.Fatalf("a start without IDENTITY: %v", err)
	}
	opts := testOptions(fsys)
	opts.NodeID = 2
	mustReject(t, opts, "node 1", "node 2")
	n := openNode(t, testOptions(fsys))
	if owner := n.log.Owner(); owner.Node != 1 || owner.Cluster.String() != n.Status().ClusterID {
		t.Errorf("the log belongs to %s, but the cluster is %s", owner, n.Status().ClusterID)
	}
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	openNode(t, testOptions(fsys))
}
