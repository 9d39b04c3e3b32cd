package sstable

import "github.com/scribe-ledger/scribe/segfile"

// Part names the part of a segment file that contains offset, for corruption reports: "data",
// "large value", "leaf hashes", "seq index", "index", "filter", "upper tree", "ledger nodes",
// "properties", "batches", "idempotency keys", "summaries", "section table" or "footer". It reads
// src as needed and is as precise as the file's condition allows. entries is the expected number of
// entries.
func Part(src segfile.Source, entries, offset uint64) string {
	size := uint64(src.Size())
	if offset+segfile.FooterBytes >= size {
		return "footer"
	}
	file, err := segfile.Open(src)
	if err != nil {
		return "section table" // offset is before the footer, so the failure must be in the table
	}
	if offset >= file.BlocksEnd() {
		return sectionPart(file, offset)
	}
	leaves, seqs := tileArrays(file.MetaOffset(), entries)
	switch {
	case offset < file.MetaOffset():
	case offset < leaves.endOffset():
		return "leaf hashes"
	case offset < seqs.endOffset():
		return "seq index"
	}
	t, err := Open(src, Options{ResidentBytes: -1})
	switch {
	case err != nil && offset < file.MetaOffset():
		return "data"
	case err != nil:
		return "index"
	}
	return t.blockPart(offset)
}

// sectionPart names the section that contains offset.
func sectionPart(file *segfile.Reader, offset uint64) string {
	for kind, name := range map[uint32]string{sectionIndex: "index", sectionUpper: "upper tree",
		sectionLedgerNodes: "ledger nodes", sectionProperties: "properties", sectionBatches: "batches",
		sectionRetainedSummary: "idempotency keys", sectionRetainedBlocks: "idempotency keys",
		sectionRejectedSummary: "idempotency keys", sectionRejectedBlocks: "idempotency keys",
		sectionSummaryBlocks: "summaries", sectionSummaryIndex: "summaries",
		sectionEncryptedBlocks: "filter", sectionEncryptedIndex: "filter",
		sectionSubjectTiles: "index", sectionSubjectFences: "index"} {
		if at, ok := file.SectionAt(kind); ok && offset >= at.Offset && offset < at.Offset+at.Length {
			return name
		}
	}
	return "section table"
}

// blockPart names the part for an offset that is in neither a tile nor a section.
func (t *Table) blockPart(offset uint64) string {
	for n := range t.top.parts {
		p := &t.top.parts[n]
		switch {
		case offset >= p.filter.Offset && offset < p.filter.Offset+p.filter.Length:
			return "filter"
		case offset >= p.index.Offset && offset < p.index.Offset+p.index.Length:
			return "index"
		case offset < p.dataAt || offset >= p.dataEnd:
			continue
		}
		loaded, err := t.loadPartition(n)
		if err != nil {
			return "data"
		}
		for i := range loaded.count {
			if h := loaded.blockHandle(i); offset >= h.Offset && offset < h.Offset+h.Length {
				return "data"
			}
		}
		return "large value" // large values are stored between data blocks
	}
	return "data"
}
