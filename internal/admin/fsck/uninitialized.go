package fsck

import (
	"slices"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger"
)

// isUninitialized reports whether a directory without IDENTITY was left by an interrupted first
// start or restore. A directory that is unreadable or has a corrupt log may have held a ledger.
func (c *checker) isUninitialized() bool {
	remains, err := identity.FindRemains(c.opts.FS, c.opts.Dir)
	return err == nil && remains.Found == "" && !remains.LogDamaged
}

// noteUninitialized reports how to finish initializing the directory.
func (c *checker) noteUninitialized(names []string) {
	if slices.ContainsFunc(names, ledger.IsInstallationFile) {
		c.addNotice(KindNote, c.opts.Dir, "run the restore again: it resumes where it stopped", "a restore into this directory was interrupted")
		return
	}
	c.addNotice(KindNote, c.opts.Dir, "start the node to finish initialization", "the first start was interrupted; nothing was written yet")
}
