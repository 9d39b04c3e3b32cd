package sstable

import (
	"cmp"
	"slices"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
)

// ThinRanges returns the parts of the meta tail that Open and lookups by key read, in ascending order.
// They omit the seq tiles, all leaf tiles but the last, the summary blocks and the retained
// idempotency keys. entries comes from the manifest.
func ThinRanges(file *segfile.Reader, entries uint64) []segfile.Handle {
	var omitted []segfile.Handle
	for _, kind := range [...]uint32{sectionRetainedBlocks, sectionSummaryBlocks, sectionRejectedBlocks} {
		if h, ok := file.SectionAt(kind); ok && h.Length > 0 {
			omitted = append(omitted, h)
		}
	}
	slices.SortFunc(omitted, func(a, b segfile.Handle) int { return cmp.Compare(a.Offset, b.Offset) })
	omitted = append(omitted, segfile.Handle{Offset: file.Size()}) // ends the last range

	leaves, seqs := tileArrays(file.MetaOffset(), entries)
	kept := []segfile.Handle{leaves.tileHandle(leaves.tileCount() - 1)}
	from := seqs.endOffset()
	for _, h := range omitted {
		if from < h.Offset {
			kept = append(kept, segfile.Handle{Offset: from, Length: h.Offset - from})
		}
		from = h.Offset + h.Length
	}
	return kept
}

// ThinBytes returns the total size of the table's ThinRanges.
func (t *Table) ThinBytes() (bytes uint64) {
	for _, h := range ThinRanges(t.file, t.props.Entries) {
		bytes += h.Length
	}
	return bytes
}

// LeafTileOf returns the range of the file that a proof of the entry at ordinal reads.
func (t *Table) LeafTileOf(ordinal uint64) segfile.Handle {
	return t.leaves.tileHandle(ordinal / merkle.TileWidth)
}

// SeqTileOf returns the range of the file that Ordinal reads for seq.
func (t *Table) SeqTileOf(seq uint64) segfile.Handle {
	return t.seqs.tileHandle((seq - t.props.FirstSeq) / seqTileWidth)
}

// HasUnexpiredKeys reports whether FindRetainedKey can find a key, or a count of rejections, at now.
func (t *Table) HasUnexpiredKeys(now int64) bool {
	_, expires := t.RetainedKeys()
	return expires > now
}
