package bootstraptest

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/vfs"
)

// WriteAgreement prepares the directory of initial member id as bootstrap.Decide would, with the
// agreement of all initial members. The seed distinguishes different agreements among the same
// members.
func WriteAgreement(t testing.TB, fsys vfs.FS, dir string, plan bootstrap.Plan, seed, id uint64) {
	t.Helper()
	if err := fsys.MkdirAll(dir); err != nil {
		t.Fatal(err)
	}
	if had, err := bootstrap.ReadRecord(fsys, dir); had != nil || err != nil || len(plan.Members) < 2 {
		return // node.Open reports any problem
	}
	var s bootstrap.State
	for _, f := range plan.Members {
		s.Agreed = append(s.Agreed, Instance(seed, f.NodeID))
	}
	s.Instance = Instance(seed, id)
	if err := bootstrap.WriteRecord(fsys, dir, plan, s); err != nil {
		t.Fatal(err)
	}
}

// Instance returns the instance that WriteAgreement gives to member id.
func Instance(seed, id uint64) uint64 { return seed<<16 | id }
