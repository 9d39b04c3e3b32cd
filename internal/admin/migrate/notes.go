package migrate

import "fmt"

// irregularities counts the gaps and splits of a migration, and keeps the latest of each.
type irregularities struct {
	gaps, gapFrom, gapTo int64
	splits, lastSplit    int64
}

// observe counts a revision, given the origin of its last part.
func (n *irregularities) observe(revision int64, o origin) {
	if o.GapFrom > 0 {
		n.gaps, n.gapFrom, n.gapTo = n.gaps+1, o.GapFrom, revision
	}
	if o.Part > 0 {
		n.splits, n.lastSplit = n.splits+1, revision
	}
}

// reportNotes reports how the ledger's copy differs from the source.
func (c *comparison) reportNotes() {
	if c.Note == nil {
		return
	}
	for _, text := range c.extent.notes {
		c.Note(text)
	}
	if c.gaps > 0 {
		c.Note(fmt.Sprintf("the history has gaps (%d), most recently revisions %d to %d: the source compacted them "+
			"before they were imported, so only their net effect is recorded", c.gaps, c.gapFrom, c.gapTo))
	}
	if c.splits > 0 {
		c.Note(fmt.Sprintf("revisions with more than %d changes or %d MiB are split into several batches (%d), "+
			"most recently revision %d", maxChanges, maxTransactionBytes>>20, c.splits, c.lastSplit))
	}
	if c.live.leased > 0 {
		c.Note(fmt.Sprintf("keys that have a lease in the source never expire in the ledger (%d), such as %q; "+
			"import again after their leases end, or delete them after the last import", c.live.leased, c.Prefix+c.live.firstLeased))
	}
}
