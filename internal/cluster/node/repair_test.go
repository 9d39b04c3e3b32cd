package node

import (
	"log/slog"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/catchup"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestCorruptionFoundDuringOpen checks that corruption that a compaction finds while the node is
// opening is also repaired.
func TestCorruptionFoundDuringOpen(t *testing.T) {
	r := &segmentRepairer{opts: &Options{Logger: slog.New(slog.DiscardHandler)}}
	r.reportCorruption(&vfs.CorruptError{File: "data/segments/early.seg"})
	r.setCopier(catchup.New(catchup.Options{}))
	r.reportCorruption(&vfs.CorruptError{File: "data/segments/late.seg"})
	if d := r.copier.PendingRepairs(); len(d) != 2 || d["early"] == "" || d["late"] == "" {
		t.Fatalf("segments awaiting repair: %v", d)
	}
}
