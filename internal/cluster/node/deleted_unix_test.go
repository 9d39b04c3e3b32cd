//go:build unix

package node

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/vfs"
)

// openSettledNode returns a node on the real file system that has one entry. It has also recorded its
// feature level, which it could not do in a directory that the test has moved.
func openSettledNode(t *testing.T) (*Node, Options) {
	opts := testOptions(vfs.NewOS())
	opts.Dir = filepath.Join(t.TempDir(), "data")
	n := openNode(t, opts)
	testkit.Await(t, "the feature level", func() bool { return n.FeatureLevel() > 0 })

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
