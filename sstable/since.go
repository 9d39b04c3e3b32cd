package sstable

// maxSinceSeqs limits how many ordinals Get examines to avoid a block read. It corresponds to a few
// tiles of the seq index.
const maxSinceSeqs = 16 * seqTileWidth

// mayHaveSeqSince reports whether the block may contain an entry with a seq of at least from. It
// consults the seq index in the meta tail, so when the blocks are remote and few entries are that
// recent, Get usually reads no block. It returns true if the check would take too long or a tile is
// unreadable.
func (t *Table) mayHaveSeqSince(at blockRef, from uint64) bool {
	if from <= t.props.FirstSeq || t.props.LastSeq-from >= maxSinceSeqs {
		return true
	}
	first, end := at.p.ordinalRange(at.i)
	for i, last := from-t.props.FirstSeq, t.props.LastSeq-t.props.FirstSeq; i <= last; {
		tile, err := t.getTile(t.seqs, i/seqTileWidth, true)
		if err != nil {
			return true
		}
		for n := i / seqTileWidth; i <= last && i/seqTileWidth == n; i++ {
			if ordinal := t.seqs.itemAt(tile, i%seqTileWidth); first <= ordinal && ordinal < end {
				return true
			}
		}
	}
	return false
}
