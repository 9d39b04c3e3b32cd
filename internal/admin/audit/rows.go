package audit

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"

	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// A rowBalance is the difference between the rows that an index's documents need and the rows that
// the ledger has. All sums wrap around, so entries can be added in any order.
type rowBalance struct {
	// Hash sums the rows' hashes. They are keyed with the auditor's secret, so the ledger cannot
	// choose wrong rows that cancel out.
	Hash [2]uint64 `json:"hash"`
	Rows int64     `json:"rows"`
	// Seqs and Squares sum the seqs of the rows' documents. If only one document has wrong rows,
	// the two sums identify it.
	Seqs    uint64 `json:"seqs"`
	Squares uint64 `json:"squares"`
	// Late is the seq of the last row that follows its document. Only a backfill may write such a
	// row.
	Late uint64 `json:"late"`
}

func (b *rowBalance) merge(o *rowBalance) {
	b.Hash = [2]uint64{b.Hash[0] + o.Hash[0], b.Hash[1] + o.Hash[1]}
	b.Rows, b.Seqs, b.Squares, b.Late = b.Rows+o.Rows, b.Seqs+o.Seqs, b.Squares+o.Squares, max(b.Late, o.Late)
}

// onlyDocument returns the seq of a document that accounts for the whole difference, if one does.
func (b *rowBalance) onlyDocument() *uint64 {
	if b.Rows == 0 {
		return nil
	}
	seq, n := uint64(int64(b.Seqs)/b.Rows), uint64(b.Rows)
	if n*seq != b.Seqs || n*seq*seq != b.Squares {
		return nil
	}
	return &seq
}

// An indexPart is the ordinary rows of the known index at a position, or one of its supplements.
type indexPart struct {
	position   int
	supplement index.Supplement
}

// A rowTally collects what the entries in [from, to) contribute to an indexState, and finds
// their first extract record.
type rowTally struct {
	known    *indexState // may be nil; is not modified
	from, to uint64
	noValues bool

	balances map[indexPart]*rowBalance
	changes  []indexChange
	statuses []statusChange
	lastID   uint32  // the greatest index ID of a row
	lastRow  uint64  // the seq of such an entry
	fence    *uint64 // the seq of the first fence
	invalid  *uint64 // the seq of an entry that does not belong under system.Root
	extract  *uint64 // the seq of the first extract record or status
	hasRules bool    // an entry changes a book
	buffer   []byte

	hasSupplements bool // a row of a supplement was added
}

// startRowTally returns a tally of the entries from the first unaudited one up to end. If the audit
// has no values, the tally only finds extract records. It notes in r which definitions the tally uses.
func (a *Auditor) startRowTally(end uint64, r *Report) rowTally {
	r.talliedIndexes = a.state.indexes
	if a.opts.NoValues {
		return rowTally{from: a.state.Audited(), to: end, noValues: true}
	}
	return rowTally{known: a.state.indexes, from: a.state.Audited(), to: end}
}

// empty returns a tally of the same range to which nothing has been added.
func (t *rowTally) empty() rowTally {
	return rowTally{known: t.known, from: t.from, to: t.to, noValues: t.noValues}
}

// addStored is like add for an entry of a segment, which omits a large value.
func (t *rowTally) addStored(segment *sstable.Table, e *sstable.Entry) error {
	if uint64(len(e.Value)) < e.ValueSize && (system.IsRecord(&e.Record) || t.known.covers(e.Key)) {
		var err error
		if e, err = withLargeValue(segment, e); err != nil {
			return err
		}
	}
	t.add(e)
	return nil
}

// withLargeValue returns an entry of a segment with the value that a scan has hashed and left out.
func withLargeValue(segment *sstable.Table, e *sstable.Entry) (*sstable.Entry, error) {
	if uint64(len(e.Value)) == e.ValueSize {
		return e, nil
	}

	whole, err := segment.GetBySeq(e.Seq, false)
	if err != nil {
		return nil, err
	}
	if sha256.Sum256(whole.Value) != e.ValueHash {
		return nil, corruptionf(segment.Info().ID, "the value of entry %d changed while it was audited", e.Seq)
	}
	return &sstable.Entry{Record: e.Record, Value: whole.Value}, nil
}

func (t *rowTally) add(e *sstable.Entry) {
	if e.Seq < t.from || e.Seq >= t.to {
		return
	}
	if e.Principal == accounts.Principal {
		t.hasRules = true
	}

	switch {
	case e.Principal == system.FilterPrincipal && stateproof.ParseExtract(&e.Record) != nil:
		t.extract = earliest(t.extract, new(e.Seq))
	case t.noValues:
	case system.IsRecord(&e.Record) && e.Principal == system.ErasurePrincipal:
		if change, ok := parseStatusChange(e); ok {
			t.statuses, t.extract = append(t.statuses, change), earliest(t.extract, new(e.Seq))
		} else {
			t.invalid = new(e.Seq)
		}
	case system.IsRecord(&e.Record):
		t.addIndexEntry(e)
	case t.known == nil:
	case system.IsKey(e.Key):
		t.invalid = new(e.Seq)
	case e.Op == tlog.OpPut:
		t.addDocument(e)
	}
}

func (t *rowTally) addDocument(e *sstable.Entry) {
	value := index.NewValue(erasure.IsEnvelope(e.ContentType), e.Value, nil)
	for i := range t.known.Indexes {
		x := &t.known.Indexes[i]
		if !x.Covers(e.Key) || (x.Dropped != nil && e.Seq > *x.Dropped) {
			continue
		}
		require := func(s index.Supplement, tuples []index.Tuple) {
			row := index.Row{Index: x.ID, Supplement: s, Key: e.Key, Seq: e.Seq, HasSiblings: len(tuples) > 1, IsEncrypted: value.IsEncrypted}
			for _, row.Tuple = range tuples {
				t.buffer = row.AppendKey(append(t.buffer[:0], t.known.Secret...))
				t.countRow(indexPart{i, s}, +1, e.Seq, 0)
			}
		}
		tuples, outcome := x.Tuples(e.Key, &value)
		require(index.Supplement{}, tuples)
		for j, s := range x.Supplements {
			if j+1 == len(x.Supplements) || e.Seq < x.Supplements[j+1].Declared {
				require(s.Supplement, x.SupplementTuples(s.Supplement, e.Key, &value, outcome))
			}
		}
	}
}

func (t *rowTally) addIndexEntry(e *sstable.Entry) {
	if change, ok := parseIndexChange(e); ok {
		t.changes = append(t.changes, change)
		return
	}
	id, document, isRow := index.RowHeader(e.Key)
	if e.Op != tlog.OpPut || e.ValueSize > 0 || (!isRow && string(e.Key) != system.FenceKey) {
		t.invalid = new(e.Seq)
		return
	}
	if !isRow {
		t.fence = earliest(t.fence, new(e.Seq))
	} else if needed := max(id, 1); needed > t.lastID {
		t.lastID, t.lastRow = needed, e.Seq
	}
	var supplement index.Supplement
	if isRow && id == 0 {
		t.hasSupplements = true
		id, supplement, isRow = index.SupplementHeader(e.Key)
		if id == 0 {
			t.invalid = new(e.Seq)
		}
	}
	if i := t.known.position(id); isRow && i >= 0 {
		var late uint64
		if e.Seq > document {
			late = e.Seq
		}
		t.buffer = append(append(t.buffer[:0], t.known.Secret...), withoutClearFields(t.known.Indexes[i].Definition, e.Key)...)
		t.countRow(indexPart{i, supplement}, -1, document, late)
	}
}

// withoutClearFields returns the key that a row would have if no field were indexed in clear. An
// auditor has no plaintext, so it checks only that an encrypted document has exactly one row.
func withoutClearFields(d *index.Definition, rowKey []byte) []byte {
	if _, s, _ := index.SupplementHeader(rowKey); s.Clear > 0 {
		if row, ok := d.ParseRow(rowKey); ok && row.IsEncrypted {
			row.Tuple = index.Marker()
			return row.AppendKey(nil)
		}
	}
	return rowKey
}

// countRow adds the row in t.buffer to the balance of a part. sign is +1 for a row that is needed,
// and -1 for one that is present.
func (t *rowTally) countRow(part indexPart, sign int64, document, late uint64) {
	sum, n := sha256.Sum256(t.buffer), uint64(sign)
	t.balance(part).merge(&rowBalance{Hash: [2]uint64{n * binary.BigEndian.Uint64(sum[:]), n * binary.BigEndian.Uint64(sum[8:])},
		Rows: sign, Seqs: n * document, Squares: n * document * document, Late: late})
}

func (t *rowTally) balance(part indexPart) *rowBalance {
	if t.balances == nil {
		t.balances = make(map[indexPart]*rowBalance)
	}
	if t.balances[part] == nil {
		t.balances[part] = new(rowBalance)
	}
	return t.balances[part]
}

func (t *rowTally) merge(o *rowTally) {
	for part, b := range o.balances {
		t.balance(part).merge(b)
	}
	if o.lastID > t.lastID {
		t.lastID, t.lastRow = o.lastID, o.lastRow
	}
	t.hasSupplements, t.extract = t.hasSupplements || o.hasSupplements, earliest(t.extract, o.extract)
	t.changes, t.invalid = append(t.changes, o.changes...), cmp.Or(t.invalid, o.invalid)
	t.statuses, t.fence = append(t.statuses, o.statuses...), earliest(t.fence, o.fence)
	t.hasRules = t.hasRules || o.hasRules
}

// negate turns a tally of documents into one that takes them out of a balance.
func (t *rowTally) negate() {
	for _, b := range t.balances {
		*b = rowBalance{Hash: [2]uint64{-b.Hash[0], -b.Hash[1]}, Rows: -b.Rows, Seqs: -b.Seqs, Squares: -b.Squares}
	}
}

// earliest returns the lower of two optional seqs.
func earliest(a, b *uint64) *uint64 {
	if a == nil || (b != nil && *b < *a) {
		return b
	}
	return a
}
