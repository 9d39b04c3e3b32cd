package audit

import (
	"bytes"
	"errors"
	"io"
	"math"
	"slices"
	"sort"

	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// A catalog holds audited entries in temporary segments, for lookups by key and by seq. An entry keeps
// its leaf hash, but loses its value. All extract records share the catalog, also across steps.
type catalog struct {
	newScratch func() (Scratch, error)
	memory     int // size at which the entries of a Feed become a table; the default is runBytes

	tables []catalogTable // ascending and disjoint
	cache  *sstable.BlockCache
}

type catalogTable struct {
	span
	*sstable.Table
	file Scratch
}

// scratchSource implements segfile.Source.
type scratchSource struct{ *io.SectionReader }

func (scratchSource) Name() string { return "a temporary file of the audit" }

// addTable adds the entries of a missing span. fill must pass them to add in segment order, with their
// leaf hashes, and must fail unless they are the audited ones.
func (c *catalog) addTable(at span, fill func(add func(sstable.Entry)) error) error {
	file, err := c.newScratch()
	if err != nil {
		return err
	}
	t, err := c.writeTable(file, at, fill)
	if err != nil {
		return errors.Join(err, file.Close())
	}
	c.tables = slices.Insert(c.tables, c.search(at.first), catalogTable{at, t, file})
	return nil
}

func (c *catalog) writeTable(file Scratch, at span, fill func(add func(sstable.Entry)) error) (*sstable.Table, error) {
	meta, err := c.newScratch()
	if err != nil {
		return nil, err
	}
	defer meta.Close()
	out := &sequentialWriter{to: file}
	w, err := sstable.NewWriter(out, at.first, at.last, sstable.WriterOptions{Scratch: meta})
	if err != nil {
		return nil, err
	}
	descriptor := new(tlog.Descriptor).Append(nil)
	if err := fill(func(e sstable.Entry) {
		e = sstable.Entry{Record: tlog.Record{Op: e.Op, Seq: e.Seq, Time: e.Time, Key: e.Key, Principal: e.Principal}, Leaf: e.Leaf}
		if e.Op == tlog.OpSegment { // it cannot be empty
			e.Value, e.ValueSize = descriptor, uint64(len(descriptor))
		}
		e.Sum()
		_ = w.Add(&e) // Finish returns the first error
	}); err != nil {
		return nil, err
	}
	if _, err := w.Finish(); err != nil {
		return nil, err
	}
	if c.cache == nil {
		c.cache = sstable.NewBlockCache(2 * cacheBytes)
	}
	return sstable.Open(scratchSource{io.NewSectionReader(file, 0, out.at)}, sstable.Options{ResidentBytes: -1, Cache: c.cache})
}

// search returns the position of the first table that ends at or after seq.
func (c *catalog) search(seq uint64) int {
	return sort.Search(len(c.tables), func(i int) bool { return c.tables[i].last >= seq })
}

// overlapping returns the tables that have entries in [from, end).
func (c *catalog) overlapping(from, end uint64) []catalogTable {
	if from >= end {
		return nil
	}
	rest := c.tables[c.search(from):]
	return rest[:sort.Search(len(rest), func(i int) bool { return rest[i].first >= end })]
}

// firstMissing returns the first run of entries in [from, end) that c lacks, if there is one.
func (c *catalog) firstMissing(from, end uint64) (span, bool) {
	for _, t := range c.overlapping(from, end) {
		if t.first > from {
			return span{from, t.first - 1}, true
		}
		from = t.last + 1
	}
	return span{from, end - 1}, from < end
}

// entry returns an entry that c has, with its leaf hash.
func (c *catalog) entry(seq uint64) (sstable.Entry, error) {
	it := c.tables[c.search(seq)].BySeq(sstable.SeqOptions{From: seq, End: seq + 1, KeysOnly: true})
	it.Next()
	return *it.Entry(), it.Err()
}

// isNewest reports whether e is the newest version of its key among the first size entries.
func (c *catalog) isNewest(e *sstable.Entry, size uint64) (bool, error) {
	opts := sstable.GetOptions{Hash: sstable.HashKey(e.Key)}
	for _, t := range c.overlapping(e.Seq+1, size) {
		if newest, found, err := t.Get(e.Key, size-1, opts); err != nil || found && newest.Seq > e.Seq {
			return false, err
		}
	}
	return true, nil
}

// dropSmallTail closes the newest small tables that at least as many entries follow in a ledger of size
// entries. They are then read again with those entries, so frequent steps do not accumulate tables.
func (c *catalog) dropSmallTail(size uint64) error {
	keep := len(c.tables)
	for keep > 0 && c.tables[keep-1].Info().Entries < min(bucketEntries, size-c.tables[keep-1].last) {
		keep--
	}
	return c.truncate(keep)
}

// dropIfLarge empties c if its files are too large to keep for the next step.
func (c *catalog) dropIfLarge() error {
	var total uint64
	for _, t := range c.tables {
		total += t.Info().Bytes
	}
	if total <= defaultMaxFileBytes {
		return nil
	}
	return c.truncate(0)
}

// truncate closes all tables but the first keep.
func (c *catalog) truncate(keep int) (err error) {
	for _, t := range c.tables[keep:] {
		err = errors.Join(err, t.file.Close())
	}
	c.tables = slices.Delete(c.tables, keep, len(c.tables))
	return err
}

// A keyStream yields the puts and deletes of a table that are in a span of keys.
type keyStream struct {
	table *sstable.Table
	keys  sstable.KeySpan
	// accept reports whether to yield an entry. It may replace the key with one that sorts alike.
	accept func(*tlog.Record) bool

	it     *sstable.ScanIter
	record tlog.Record
	item   item
}

func (s *keyStream) next() (*item, error) {
	if s.it == nil {
		_, first, _, err := s.table.Find(s.keys.Start, math.MaxUint64)
		if err != nil {
			return nil, err
		}
		s.it = s.table.ByOrdinal(sstable.ScanOptions{From: first, KeysOnly: true, Leaves: true})
	}
	for s.it.Next() && (s.keys.End == nil || bytes.Compare(s.it.Entry().Key, s.keys.End) < 0) {
		if s.record = s.it.Entry().Record; s.accept(&s.record) {
			s.item = item{sortKey{s.record.Op, s.record.Seq, s.record.Key}, s.it.Entry().Leaf}
			return &s.item, nil
		}
	}
	return nil, s.it.Err()
}

func (s *keyStream) close() error { return nil }
