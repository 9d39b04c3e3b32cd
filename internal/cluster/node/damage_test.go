package node

import (
	"log/slog"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/catchup"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestDamageIsFoundEarly: what a merge meets while the node is being opened is repaired as well.
func TestDamageIsFoundEarly(t *testing.T) {
	r := &segmentRepairer{opts: &Options{Logger: slog.New(slog.DiscardHandler)}}
	r.reportCorruption(&vfs.CorruptError{File: "data/segments/early.seg"})
	r.setCopier(catchup.New(catchup.Options{}))
	r.reportCorruption(&vfs.CorruptError{File: "data/segments/late.seg"})
	if d := r.copier.Damaged(); len(d) != 2 || d["early"] == "" || d["late"] == "" {
		t.Fatalf("in doubt are %v", d)
	}
}
