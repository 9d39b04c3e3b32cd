package fsck

import (
	"slices"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger"
)

// neverBegan says whether a directory without IDENTITY is that of a first start, or a restore, which was cut short. One that cannot
// be read, or whose log is damaged, may have held a ledger.
func (c *checker) neverBegan() bool {
	remains, err := identity.FindRemains(c.opts.FS, c.opts.Dir)
	return err == nil && remains.Found == "" && !remains.LogDamaged
}

// noteBeginning says what becomes of a directory that never began.
func (c *checker) noteBeginning(names []string) {
	if slices.ContainsFunc(names, ledger.IsOfInstallation) {
		c.notice(KindNote, c.opts.Dir, "start the restore again: it goes on with what is there", "a restore into it was cut short")
		return
	}
	c.notice(KindNote, c.opts.Dir, "start the node: it finishes", "a first start was cut short; nothing was written yet")
}
