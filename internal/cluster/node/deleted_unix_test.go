//go:build unix

package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/vfs"
)

func TestNodeStopsWhenItsLogIsDeleted(t *testing.T) {
	opts := testOptions(vfs.NewOS())
	opts.Dir = filepath.Join(t.TempDir(), "data")
	n := openNode(t, opts)
	_, err := n.Write(t.Context(), put("k", "v"))
	testkit.NoError(t, err)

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
