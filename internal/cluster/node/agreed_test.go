package node

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/vfs"
)

// agree has a new directory of one of several founders begin as bootstrap.Decide leaves it: with an agreement that each of
// them has. Options.Seed tells the agreements of the same founders apart.
func agree(t testing.TB, fsys vfs.FS, opts Options) {
	t.Helper()
	if err := fsys.MkdirAll(opts.Dir); err != nil {
		t.Fatal(err)
	}
	if had, err := bootstrap.ReadRecord(fsys, opts.Dir); had != nil || err != nil || len(opts.Initial) < 2 {
		return // Open says what is wrong with it
	}
	plan := opts.Plan()
	var s bootstrap.State
	for _, f := range plan.Founders {
		s.Agreed = append(s.Agreed, founderInstance(opts.Seed, f.NodeID))
	}
	s.Instance = founderInstance(opts.Seed, opts.NodeID)
	if err := bootstrap.WriteRecord(fsys, opts.Dir, plan, s); err != nil {
		t.Fatal(err)
	}
}

func founderInstance(seed, id uint64) uint64 { return seed<<16 | id }
