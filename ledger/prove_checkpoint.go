package ledger

import (
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// checkpointOver returns the checkpoint that cover selects for seq. If cover is nil or returns the
// zero checkpoint, it returns an unsigned checkpoint of the current tree.
func (l *Ledger) checkpointOver(seq uint64, cover Cover) (c sign.Signed, err error) {
	if cover != nil {
		if c, err = cover(seq); err != nil || c.Note != "" {
			return c, err
		}
	}
	c.Checkpoint = tlog.Checkpoint{Origin: l.Origin(), Size: l.NextSeq()}
	if c.Root, err = l.tree.Load().RootAt(c.Size, l); err != nil {
		return c, err
	}
	c.Note, err = c.Text()
	return c, err
}
