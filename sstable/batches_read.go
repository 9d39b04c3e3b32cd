package sstable

import "github.com/scribe-ledger/scribe/segfile"

// batchPageEntries is the number of entries in a page of the batch map, which takes 4 KiB.
const batchPageEntries = 1 << 14

// pagedBatches is a table's batch map. It has no pages if the segment has no batches.
type pagedBatches struct {
	// leading holds the batch of each page's first entry. Every other batch lies within one page.
	leading            []Batch
	members, continues segfile.Pages
	held               *resident[page]
}

// openBatches reads the segment's batches, if it has any.
func (t *Table) openBatches() error {
	at, ok := t.file.SectionAt(sectionBatches)
	if !ok {
		t.batches.held = holdPages(t, nil)
		return nil
	}
	b, err := t.file.Section(sectionBatches)
	if err != nil {
		return err
	}
	whole, err := parseBatches(b, t.props.Entries)
	if err != nil {
		return t.corruptError(at.Offset, err)
	}
	m, half := &t.batches, at.Length/2
	m.members = segfile.NewPages(at.Offset, b[:half], batchPageEntries/8)
	m.continues = segfile.NewPages(at.Offset+half, b[half:], batchPageEntries/8)
	var pages []*page
	for first := uint64(0); first < t.props.Entries; first += batchPageEntries {
		from, to := wordsFor(first), wordsFor(min(first+batchPageEntries, t.props.Entries))
		pages = append(pages, &page{batches: batchMap{whole.members[from:to], whole.continues[from:to]}})
		m.leading = append(m.leading, whole.find(t.props.FirstSeq, t.props.FirstSeq+first))
	}
	m.held = holdPages(t, pages)
	return nil
}

func (b Batch) contains(seq uint64) bool { return b.FirstSeq <= seq && seq < b.End() }

// findBatch returns the batch of entry seq.
func (t *Table) findBatch(seq uint64) (_ Batch, err error) {
	m := &t.batches
	i := int((seq - t.props.FirstSeq) / batchPageEntries)
	switch {
	case i >= len(m.leading):
		return Batch{}, nil
	case m.leading[i].contains(seq):
		return m.leading[i], nil
	case i+1 < len(m.leading) && m.leading[i+1].contains(seq):
		return m.leading[i+1], nil
	}
	p := m.held.get(i)
	if p == nil {
		p, err = t.loadPage(m.held, i, m.members.Offset(i), t.readBatchPage)
		if err != nil {
			return Batch{}, err
		}
	}
	return p.batches.find(t.props.FirstSeq+uint64(i)*batchPageEntries, seq), nil
}

func (t *Table) readBatchPage(i int) (*page, error) {
	members, err := t.file.Page(&t.batches.members, i)
	if err != nil {
		return nil, err
	}
	continues, err := t.file.Page(&t.batches.continues, i)
	if err != nil {
		return nil, err
	}
	return &page{batches: batchMap{decodeWords(members), decodeWords(continues)}}, nil
}

// withOwnBatches returns a table for one scan of all entries, which keeps the batch pages that it has
// read. Key order visits those pages at random, so a small cache would cost two reads per entry.
func (t *Table) withOwnBatches() *Table {
	if len(t.batches.leading) == 0 {
		return t
	}
	own := t.cloneFor(t.src, t.file)
	own.prefetcher, own.isAbridged = t.prefetcher, t.isAbridged
	own.batches.held = newResident[page](t, len(t.batches.leading), 0)
	own.batches.held.setGranted(true)
	for i := range t.batches.leading {
		own.batches.held.slot(i).Store(t.batches.held.get(i))
	}
	return own
}
