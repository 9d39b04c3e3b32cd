package audit

import (
	"bytes"
	"cmp"
	"context"
	"math"
	"slices"
	"sort"

	"github.com/scribe-ledger/scribe/internal/base/userfile"
	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// A catalog holds verified entries in sorted tables, for lookups by key and by seq. It is a cache: a
// catalogLoader reads whatever is missing again.
//
// Most entries lack their values and content types, so a leaf hash must be read and never computed. The
// tables are opened as abridged, which makes every reader do so.
type catalog struct {
	dir        userfile.Folder // if it is zero, the tables are temporary files
	noValues   bool
	newScratch func() (Scratch, error)
	thresholds Thresholds
	cache      *sstable.BlockCache

	isOpen bool
	tables []catalogTable // ascending and disjoint
}

type catalogTable struct {
	span
	*sstable.Table
	file       Scratch
	ledgerRoot merkle.Hash // of the entries up to last; in a row directory, the root of the table that has the rows
	// rowDirectory sorts the table's index rows by document. It is empty until a rowStream needs it.
	rowDirectory *catalog
}

// catalogEntry returns a copy of the part of e that a catalog holds. A subject's status keeps its value, and an
// encrypted value is replaced with the id of its encryption key. Only what the account rules need has a content type.
func catalogEntry(e *sstable.Entry, leaf merkle.Hash) *sstable.Entry {
	own := &sstable.Entry{Record: tlog.Record{Op: e.Op, Seq: e.Seq, Time: e.Time, Key: slices.Clone(e.Key), Principal: e.Principal}, Leaf: leaf}
	if e.Op == tlog.OpSegment { // it cannot be empty
		own.Value = new(tlog.Descriptor).Append(nil)
	} else if e.Principal == system.ErasurePrincipal && len(e.Value) <= maxStatusBytes {
		own.Value = slices.Clone(e.Value)
	} else if envelope, isEncrypted := erasure.ParseEnvelope(e.ContentType); isEncrypted && e.Op == tlog.OpPut {
		own.Value = envelope.Key.Append(nil)
	} else if e.Op == tlog.OpPut {
		own.ContentType, own.Value = abridgeForRules(e)
	}
	own.ValueSize = uint64(len(own.Value))
	return own
}

// hasEncryptionKey reports whether the value of an entry of a catalog is the id of an encryption key.
func hasEncryptionKey(e *sstable.Entry) bool {
	return e.ContentType == "" && e.Principal != system.ErasurePrincipal && len(e.Value) == erasure.KeyIDBytes
}

// withValueForRules returns an entry of a segment with its value, if that is large and catalogEntry needs it.
func withValueForRules(segment *sstable.Table, e *sstable.Entry) (*sstable.Entry, error) {
	if !isNeededByRules(&e.Record) {
		return e, nil
	}
	return withLargeValue(segment, e)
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

// record is like entry, but does not read the leaf hash.
func (c *catalog) record(seq uint64) (tlog.Record, error) {
	e, err := c.tables[c.search(seq)].GetBySeq(seq, true)
	return e.Record, err
}

// encryptionKey returns the id of the key that has encrypted an entry's value.
func (c *catalog) encryptionKey(seq uint64) (_ erasure.KeyID, isEncrypted bool, _ error) {
	e, err := c.tables[c.search(seq)].GetBySeq(seq, false)
	if err != nil || !hasEncryptionKey(&e) {
		return erasure.KeyID{}, false, err
	}
	d := wire.NewDecoder(e.Value)
	return erasure.DecodeKeyID(&d), true, nil
}

// newest returns the newest version of key with a seq in [from, end).
func (c *catalog) newest(key []byte, from, end uint64) (sstable.Entry, bool, error) {
	opts := sstable.GetOptions{Hash: sstable.HashKey(key)}
	for _, t := range slices.Backward(c.overlapping(from, end)) {
		if e, found, err := t.Get(key, end-1, opts); err != nil || found {
			return e, found && e.Seq >= from, err
		}
	}
	return sstable.Entry{}, false, nil
}

// visitNewest passes the newest version below size of each key in spans to visit, until it returns false.
func (c *catalog) visitNewest(spans []sstable.KeySpan, size uint64, reverse bool, visit func(*sstable.Entry) bool) (err error) {
	pick := slices.MinFunc[[]*sstable.Iter]
	spans = slices.Clone(spans)
	if reverse {
		pick = slices.MaxFunc
		slices.Reverse(spans)
	}
	advance := func(it *sstable.Iter) (hasEnded bool) {
		hasEnded, err = !it.Next(), cmp.Or(err, it.Err())
		return hasEnded
	}
	for _, keys := range spans {
		var open []*sstable.Iter // newest first, which wins a tie
		for _, t := range slices.Backward(c.overlapping(0, size)) {
			open = append(open, t.Iter(sstable.IterOptions{Lower: keys.Start, Upper: keys.End, Reverse: reverse, Until: size, AllDeletes: true, KeysOnly: true}))
		}
		for open = slices.DeleteFunc(open, advance); len(open) > 0 && err == nil; {
			e := *pick(open, func(a, b *sstable.Iter) int { return bytes.Compare(a.Entry().Key, b.Entry().Key) }).Entry()
			if !visit(&e) {
				return nil
			}
			open = slices.DeleteFunc(open, func(it *sstable.Iter) bool { return bytes.Equal(it.Entry().Key, e.Key) && advance(it) })
		}
	}
	return err
}

// visitSpan passes the puts and deletes that have a key in a span and a seq in [from, end) to visit, with
// their leaf hashes. They are in key order only within each table.
func (c *catalog) visitSpan(ctx context.Context, keys sstable.KeySpan, from, end uint64, visit func(*sstable.Entry) error) error {
	hasSeq := func(r *tlog.Record) bool { return from <= r.Seq && r.Seq < end }
	for _, t := range c.overlapping(from, end) {
		s := &keyStream{table: t.Table, keys: keys, accept: hasSeq}
		if err := s.visitEntries(ctx, visit); err != nil {
			return err
		}
	}
	return nil
}

// openStreams returns all entries of the tables that overlap a span.
func (c *catalog) openStreams(at span) (from []stream) {
	for _, t := range c.overlapping(at.first, at.last+1) {
		from = append(from, &keyStream{it: t.ByOrdinal(sstable.ScanOptions{Leaves: true, NoFill: true, Reuse: true})})
	}
	return from
}

// A keyStream yields the puts and deletes of a table that are in a span of keys.
type keyStream struct {
	table      *sstable.Table
	keys       sstable.KeySpan
	accept     func(*tlog.Record) bool // reports whether to yield an entry; nil accepts all
	withValues bool                    // read the values instead of the leaf hashes

	it   *sstable.ScanIter
	item item
}

func (s *keyStream) next() (*item, error) {
	if s.it == nil {
		_, first, _, err := s.table.Find(s.keys.Start, math.MaxUint64)
		if err != nil {
			return nil, err
		}
		s.it = s.table.ByOrdinal(sstable.ScanOptions{From: first, KeysOnly: !s.withValues, Leaves: !s.withValues})
	}
	for s.it.Next() {
		e := s.it.Entry()
		if s.keys.End != nil && bytes.Compare(e.Key, s.keys.End) >= 0 {
			break
		}
		if s.accept == nil || s.accept(&e.Record) {
			s.item = item{sortKey{e.Op, e.Seq, e.Key}, e.Leaf, e}
			return &s.item, nil
		}
	}
	return nil, s.it.Err()
}

func (s *keyStream) close() error { return nil }

// visitEntries passes the stream's entries to visit, until it returns an error.
func (s *keyStream) visitEntries(ctx context.Context, visit func(*sstable.Entry) error) error {
	return visitMerged(ctx, []stream{s}, func(x *item) (bool, error) { return true, visit(x.entry) })
}
