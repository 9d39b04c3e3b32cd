package node

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/vfs"
)

// writeAgreement prepares the directory of an initial member as bootstrap.Decide would, with the
// agreement of all initial members. Options.Seed distinguishes different agreements among the same
// members.
func writeAgreement(t testing.TB, fsys vfs.FS, opts Options) {
	t.Helper()
	if err := fsys.MkdirAll(opts.Dir); err != nil {
		t.Fatal(err)
	}
	if had, err := bootstrap.ReadRecord(fsys, opts.Dir); had != nil || err != nil || len(opts.Initial) < 2 {
		return // Open reports any problem
	}
	plan := opts.DataDir().Plan()
	var s bootstrap.State
	for _, f := range plan.Members {
		s.Agreed = append(s.Agreed, initialInstance(opts.Seed, f.NodeID))
	}
	s.Instance = initialInstance(opts.Seed, opts.NodeID)
	if err := bootstrap.WriteRecord(fsys, opts.Dir, plan, s); err != nil {
		t.Fatal(err)
	}
}

func initialInstance(seed, id uint64) uint64 { return seed<<16 | id }
