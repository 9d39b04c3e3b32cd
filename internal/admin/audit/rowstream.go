package audit

import (
	"context"
	"math"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// The rows of an index are sorted by value, so the rows of tenants that share the index are interleaved.
// To find one tenant's rows, a table of the catalog can have a row directory, which sorts the same rows by
// the keys of their documents.
//
// A row directory is itself a catalog. It has one entry for each row: the entry's key names the row's
// document, and its seq is the row's ordinal in the table. Reading a tenant's keys from the directory in
// seq order therefore yields that tenant's rows in the order of the index.

// foreignRowsPerOwn is how many rows of other tenants a rowStream reads for each one in its scope. Up to
// that ratio, reading them is cheaper than using a directory.
const foreignRowsPerOwn = 4

// A rowSpan is the rows that a query selects among the ordinary rows of an index, or in one supplement.
type rowSpan struct {
	selected index.Span
	all      index.Span // of the index or the supplement
}

// A rowStream yields the rows of one table that are in a span, and whose documents are in a scope and
// precede a size. The key of each item is the row's position.
type rowStream struct {
	ctx        context.Context
	table      catalogTable
	definition *index.Definition
	span       rowSpan
	scope      stateproof.Scope
	size       uint64

	rows          *sstable.ScanIter // nil until the first call of next
	ordinal, end  uint64            // the ordinals that remain
	own, foreign  int               // the rows read so far that are inside and outside the scope
	usesDirectory bool
	inScope       *sstable.SeqIter // the rows in the scope, from the directory's table inScopeOf
	inScopeOf     *sstable.Table
	item          item
}

func (s *rowStream) next() (*item, error) {
	if s.rows == nil {
		var err error
		if s.ordinal, s.end, err = s.table.ordinalsOf(s.span.selected); err != nil {
			return nil, err
		}
		s.rows = s.table.ByOrdinal(sstable.ScanOptions{KeysOnly: true})
	}
	for {
		if err := s.skipForeignRows(); err != nil || s.ordinal >= s.end {
			return nil, err
		}
		s.rows.SkipTo(s.ordinal)
		s.ordinal++
		if !s.rows.Next() {
			return nil, s.rows.Err()
		}
		e := s.rows.Entry()
		row, isRow := s.definition.ParseRow(e.Key)
		// The row of a document with a very long key lacks that key, so it may belong to any scope.
		if len(row.Key) > 0 && !s.scope.HasKey(row.Key) {
			s.foreign++
			continue
		}
		s.own++
		if isRow && row.Seq < s.size {
			s.item = item{sortKey: sortKey{e.Op, e.Seq, index.Position(e.Key)}}
			return &s.item, nil
		}
	}
}

func (s *rowStream) close() error { return nil }

// skipForeignRows advances to the next row that can be in the scope, once the stream has read too many
// others. Until then it does nothing, so that an index with one tenant never needs a directory.
func (s *rowStream) skipForeignRows() error {
	directory := s.table.rowDirectory
	if !s.usesDirectory {
		if s.foreign <= directory.thresholds.ForeignRows+foreignRowsPerOwn*s.own {
			return nil
		}
		if err := s.table.loadRowDirectory(s.ctx, s.definition, s.span.all); err != nil {
			return err
		}
		s.usesDirectory = true
	}
	for s.ordinal < s.end {
		// The table can also change within its range: another stream may add rows and merge the tables.
		t := directory.tables[directory.search(s.ordinal)]
		if t.Table != s.inScopeOf {
			s.inScope = t.BySeq(sstable.SeqOptions{From: s.ordinal, End: s.end, KeysOnly: true, Only: directorySelection(s.scope)})
			s.inScopeOf = t.Table
		}
		if s.inScope.Next() {
			s.ordinal = s.inScope.Entry().Seq
			return nil
		}
		if err := s.inScope.Err(); err != nil {
			return err
		}
		s.ordinal = t.last + 1
	}
	return nil
}

// directoryKeyPrefix precedes the document's key in a row directory, because that key can be empty.
const directoryKeyPrefix = "d"

// directorySelection returns the entries of a row directory whose rows can be in a scope that has prefixes.
func directorySelection(scope stateproof.Scope) *sstable.Selection {
	withoutKey := sstable.KeySpan{Start: []byte(directoryKeyPrefix), End: []byte(directoryKeyPrefix + "\x00")}
	selection := &sstable.Selection{Spans: []sstable.KeySpan{withoutKey}}
	for _, prefix := range scope {
		selection.Spans = append(selection.Spans, sstable.KeySpan(stateproof.PrefixSpan(directoryKeyPrefix+prefix)))
	}
	return selection
}

// ordinalsOf returns the ordinals [first, end) of the entries in a span of keys.
func (t catalogTable) ordinalsOf(keys index.Span) (first, end uint64, err error) {
	if _, first, _, err = t.Find(keys.Start, math.MaxUint64); err != nil {
		return 0, 0, err
	}
	_, end, _, err = t.Find(keys.End, math.MaxUint64)
	return first, end, err
}

// loadRowDirectory adds the rows of an index or a supplement to the table's row directory, unless it has them.
func (t catalogTable) loadRowDirectory(ctx context.Context, d *index.Definition, rows index.Span) error {
	directory, root := t.rowDirectory, t.Info().Root
	err := directory.open(func(span) (merkle.Hash, bool, error) { return root, true, nil })
	if err != nil {
		return err
	}
	first, end, err := t.ordinalsOf(rows)
	if err != nil {
		return err
	}
	for {
		missing, isMissing := directory.firstMissing(first, end)
		if !isMissing {
			return nil
		}
		run, err := t.readDirectoryRun(d, missing)
		if err != nil {
			return err
		}
		if err := directory.addTableOf(run.entries, root); err != nil {
			return err
		}
		if err := directory.compact(ctx); err != nil {
			return err
		}
		if err := ctx.Err(); err != nil {
			return err
		}
	}
}

// readDirectoryRun returns the directory's entries for as many of the first ordinals as it can sort in memory.
func (t catalogTable) readDirectoryRun(d *index.Definition, ordinals span) (*entryRun, error) {
	run := new(entryRun)
	it := t.ByOrdinal(sstable.ScanOptions{From: ordinals.first, KeysOnly: true, NoFill: true, Reuse: true})
	var key []byte
	for ordinal := ordinals.first; ordinal <= ordinals.last && it.Next(); ordinal++ {
		row, _ := d.ParseRow(it.Entry().Key) // The stream rejects a malformed row.
		key = append(append(key[:0], directoryKeyPrefix...), row.Key...)
		e := sstable.Entry{Record: tlog.Record{Op: tlog.OpPut, Seq: ordinal, Key: key}}
		// A table needs a leaf hash for each entry, but nothing reads those of a directory.
		if isFull := run.add(t.rowDirectory, &e, emptyHash); isFull {
			break
		}
	}
	return run, it.Err()
}
