//go:build unix

package node

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/vfs"
)

// openSettledNode returns a node on the real file system that has one entry.
func openSettledNode(t *testing.T) (*Node, Options) {
	opts := testOptions(vfs.NewOS())
	opts.Dir = filepath.Join(t.TempDir(), "data")
	n := openNode(t, opts)

	_, err := n.Write(t.Context(), put("k", "v"))
	testkit.NoError(t, err)
	return n, opts
}

func TestNodeStopsWhenItsLogIsReplaced(t *testing.T) {
	n, opts := openSettledNode(t)
	hasWarning := func() bool { return strings.Contains(fmt.Sprint(n.failingJobs()), "cannot find the log at its path") }

	testkit.NoError(t, os.Rename(opts.Dir, opts.Dir+".old"))
	testkit.Await(t, "the warning", hasWarning)
	_, err := n.Write(t.Context(), put("k", "renamed"))
	testkit.NoError(t, err)

	testkit.NoError(t, os.Symlink(opts.Dir+".old", opts.Dir))
	testkit.Await(t, "the end of the warning", func() bool {
		testkit.NoError(t, n.Err())
		return !hasWarning()
	})

	testkit.NoError(t, os.Remove(opts.Dir))
	testkit.NoError(t, os.CopyFS(filepath.Join(opts.Dir+".copy", "wal"), os.DirFS(filepath.Join(opts.Dir+".old", "wal"))))
	testkit.NoError(t, os.Rename(opts.Dir+".copy", opts.Dir))
	select {
	case <-n.Failed():
	case <-time.After(time.Minute):
		t.Fatal("the node keeps running")
	}
	if !strings.Contains(n.Err().Error(), "move the original back") {
		t.Errorf("the node has failed with: %v", n.Err())
	}
	if _, err := n.Write(t.Context(), put("k", "w")); err == nil {
		t.Error("a write is acknowledged")
	}
}

// A supervisor restarts a node that has stopped, and would do so in the copy.
func TestNodeDoesNotStartInTheCopyThatStoppedIt(t *testing.T) {
	n, opts := openSettledNode(t)
	original, copied, cluster := opts.Dir+".original", opts.Dir+".copy", n.ClusterID()
	testkit.NoError(t, n.Close()) // A running node has temporary files that can vanish under cp.
	testkit.NoError(t, exec.Command("cp", "-Rp", opts.Dir, copied).Run())

	n = openNode(t, opts)
	_, err := n.Write(t.Context(), put("late", "v"))
	testkit.NoError(t, err)
	testkit.NoError(t, os.Rename(opts.Dir, original))
	testkit.NoError(t, os.Rename(copied, opts.Dir))
	testkit.Await(t, "the stop", func() bool { return n.Err() != nil })
	n.Close()

	n, err = Open(opts)
	if err == nil {
		n.Close()
		t.Fatal("the node starts in the copy")
	}
	mark := filepath.Join(opts.Dir, "wal", "REPLACED")
	for _, want := range []string{"is a copy", "move the original back", "delete " + mark, "scribe recover --from-copy"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("the error lacks %q: %v", want, err)
		}
	}

	// The original starts, and has every write.
	testkit.NoError(t, os.Rename(opts.Dir, copied))
	testkit.NoError(t, os.Rename(original, opts.Dir))
	n = openNode(t, opts)
	for _, key := range []string{"k", "late"} {
		_, err := n.Ledger().Get([]byte(key), ledger.Selector{})
		testkit.NoError(t, err)
	}
	testkit.NoError(t, n.Close())

	// If the original is lost, the copy continues as a new cluster.
	testkit.NoError(t, os.RemoveAll(opts.Dir))
	testkit.NoError(t, os.Rename(copied, opts.Dir))
	testkit.NoError(t, os.Remove(mark))
	r, err := recovery.Prepare(recovery.Options{FS: opts.FS, Dir: opts.Dir, FromCopy: true})
	testkit.NoError(t, err)
	testkit.NoError(t, errors.Join(r.Do(), r.Close()))

	n = openNode(t, opts)
	_, err = n.Ledger().Get([]byte("k"), ledger.Selector{})
	testkit.NoError(t, err)
	if n.ClusterID() == cluster {
		t.Error("the copy continues as the original's cluster")
	}
}

func TestNodeStopsWhenItsLogIsDeleted(t *testing.T) {
	n, opts := openSettledNode(t)

	testkit.NoError(t, os.Rename(opts.Dir, opts.Dir+".renamed"))
	if err := n.log.CheckDeleted(); err != nil {
		t.Fatalf("a renamed log counts as deleted: %v", err)
	}

	testkit.NoError(t, os.RemoveAll(opts.Dir+".renamed"))
	select {
	case <-n.Failed():
	case <-time.After(time.Minute):
		t.Fatal("the node keeps running")
	}
	if !strings.Contains(n.Err().Error(), "was deleted") {
		t.Errorf("the node has failed with: %v", n.Err())
	}
	if _, err := n.Write(t.Context(), put("k", "w")); err == nil {
		t.Error("a write is acknowledged")
	}
}
