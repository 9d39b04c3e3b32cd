package ledger

import (
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// checkpointOver returns what cover gives for an entry, with the text in place of none. nil for cover is as if it gave the zero checkpoint.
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
