package command

import (
	"encoding/binary"
	"fmt"
	"iter"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/tlog"
)

// Limits of the ordinary index rows of one command. The rows of a single put always fit.
const (
	MaxRows     = 1 << 18
	MaxRowBytes = index.MaxIndexes * index.MaxRowsPerDocument * MaxKeyBytes // of the rows' keys
)

// Limits of the rows of one command, including those in supplements. The additional bytes hold the
// supplement rows of any single put, and keep a full batch within the size of a Raft entry.
const (
	maxTotalRows     = 2 * MaxRows
	maxTotalRowBytes = MaxRowBytes + 24<<20
)

// ErrTooManyRows indicates that the index rows of a write exceed their limits.
var ErrTooManyRows = fmt.Errorf("the batch needs more than %d index rows, or more than %d MiB of them (%d and %d MiB with supplements): "+
	"split it into smaller batches", MaxRows, MaxRowBytes>>20, maxTotalRows, maxTotalRowBytes>>20)

// Rows holds the result of indexing some documents: for each document and index, the outcome and
// any rows. The proposer derives Rows from the documents' values, so that applying a command parses
// no JSON. The zero value is empty.
//
// Each document is encoded as:
//
//	index ID uvarint · position uvarint · outcome u8 · and only if the outcome is index.Indexed:
//	key length uvarint · key (empty in a write) · tuple count uvarint · tuples (length uvarint)
//
// The rows in a supplement are a further document. In place of the outcome it has inSupplement, plus
// encryptedValue if the value is encrypted, plus the number of clear fields. Its key and tuples follow.
type Rows struct {
	Count int // of rows
	Bytes int // of the rows' keys

	encoded                      []byte // nil in the result of Totals
	encodedBytes                 int    // set only in the result of Totals
	ordinaryCount, ordinaryBytes int    // without the rows in supplements
}

// Totals returns the sizes of r without its contents, so that keeping them retains no memory.
func (r *Rows) Totals() Rows {
	return Rows{Count: r.Count, Bytes: r.Bytes, encodedBytes: r.EncodedBytes()}
}

// EncodedBytes returns the size of the rows in a command.
func (r *Rows) EncodedBytes() int { return r.encodedBytes + len(r.encoded) }

// RowTotalsOf returns the totals of an encoded command, which are zero if it is malformed.
func RowTotalsOf(data []byte) Rows {
	if !HasRows(data) {
		return Rows{}
	}
	c, _ := Decode(data) // applying the command reports the error
	return c.Rows.Totals()
}

// ExceedsOrdinaryLimits reports whether the rows together exceed the limits of ordinary rows.
func (r *Rows) ExceedsOrdinaryLimits() bool { return r.Count > MaxRows || r.Bytes > MaxRowBytes }

const (
	inSupplement   = 0x80
	encryptedValue = 0x40
)

// A Document is one version of a key, as one index sees it.
type Document struct {
	Index    uint32
	Position uint64 // in a write, the index of the op; in a backfill, the version's seq
	Outcome  index.Outcome
	Key      []byte // unset in a backfill if there are no tuples
	Tuples   []index.Tuple
	// If Supplement exists, it has the tuples, and Outcome is either Encrypted or Indexed.
	Supplement index.Supplement
}

// Row returns the row for one of the document's tuples, without its seq.
func (d *Document) Row(t index.Tuple) index.Row {
	return index.Row{Index: d.Index, Supplement: d.Supplement, Tuple: t, Key: d.Key, HasSiblings: len(d.Tuples) > 1,
		IsEncrypted: d.Outcome == index.Encrypted}
}

// A RowMeter accounts for the memory of index rows.
type RowMeter interface {
	// ChargeRows is called for each document, with the totals of all rows of the write so far and the
	// number of bytes that the document added to the command. It may wait, and the caller then
	// holds at most maxUnchargedBytes of the document's rows. An error rejects the write.
	ChargeRows(total Rows, addedBytes int) error
}

// maxUnchargedBytes limits the encoded rows that a write holds while its RowMeter waits.
const maxUnchargedBytes = 32 << 10

// DeriveRows returns the rows that the puts among ops have in t's indexes, or ErrTooManyRows.
func DeriveRows(t *index.Table, ops []Op) (Rows, error) { return deriveRows(t, ops, nil) }

func deriveRows(t *index.Table, ops []Op, meter RowMeter) (r Rows, err error) {
	indexes := t.All()
	for i := 0; i < len(ops) && len(indexes) > 0; i++ {
		op := &ops[i]
		var plaintext []byte
		if op.Plaintext != nil {
			plaintext = *op.Plaintext
		}
		value := index.NewValue(erasure.IsEnvelope(op.ContentType), op.Value, plaintext)
		for j := range indexes {
			if x := &indexes[j]; op.Op == tlog.OpPut && x.Covers(op.Key) {
				if err := r.addCharged(meter, func() { r.addPut(x, uint64(i), op.Key, &value) }); err != nil {
					return Rows{}, err
				}
			}
		}
	}
	return r, nil
}

// addPut appends the rows that the put at a position of a write has in x and its supplements.
func (r *Rows) addPut(x *index.Index, position uint64, key []byte, value *index.Value) {
	d := Document{Index: x.ID, Position: position, Key: key}
	d.Tuples, d.Outcome = x.Tuples(key, value)
	r.add(&d, nil)
	for s := range x.Supplements {
		r.addToSupplement(x, s, d, value, nil)
	}
}

// addCharged calls add to append a document to r, checks the limits, and charges meter if there is
// one. The size of the rows is unknown until they are derived, and can be 1 MiB for a value of 4 KiB.
// Large rows are therefore discarded before the meter can wait, and derived again afterwards.
func (r *Rows) addCharged(meter RowMeter, add func()) error {
	before := *r
	add()
	if !r.isWithinLimits() {
		return ErrTooManyRows
	}
	if meter == nil {
		return nil
	}
	total, addedBytes := r.Totals(), len(r.encoded)-len(before.encoded)
	if addedBytes <= maxUnchargedBytes {
		return meter.ChargeRows(total, addedBytes)
	}
	*r = before
	if err := meter.ChargeRows(total, addedBytes); err != nil {
		return err
	}
	add()
	return nil
}

func (r *Rows) isWithinLimits() bool {
	return r.ordinaryCount <= MaxRows && r.ordinaryBytes <= MaxRowBytes && r.Count <= maxTotalRows && r.Bytes <= maxTotalRowBytes
}

// addToSupplement appends any rows that the document d, with its ordinary outcome, has in s.
func (r *Rows) addToSupplement(x *index.Index, s index.Supplement, d Document, value *index.Value, storedKey []byte) {
	d.Supplement, d.Tuples = s, x.SupplementTuples(s, d.Key, value, d.Outcome)
	if len(d.Tuples) > 0 {
		r.add(&d, storedKey)
	}
}

// count adds the rows of a document to the totals, and reports whether their keys are within the limit.
func (r *Rows) count(d *Document) (fits bool) {
	for _, t := range d.Tuples {
		row := d.Row(t)
		n := row.KeyBytes()
		r.Count, r.Bytes = r.Count+1, r.Bytes+n
		if !d.Supplement.Exists {
			r.ordinaryCount, r.ordinaryBytes = r.ordinaryCount+1, r.ordinaryBytes+n
		}
		if n > MaxKeyBytes {
			return false
		}
	}
	return true
}

// add appends a document. storedKey is its key, or nil if the command has the key elsewhere.
func (r *Rows) add(d *Document, storedKey []byte) {
	b := r.encoded
	if b == nil {
		b = make([]byte, 0, 128)
	}
	b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(d.Index)), d.Position)
	outcome := byte(d.Outcome)
	if d.Supplement.Exists {
		outcome = inSupplement | byte(d.Supplement.Clear)
		if d.Outcome == index.Encrypted {
			outcome |= encryptedValue
		}
	}
	b = append(b, outcome)
	if len(d.Tuples) > 0 {
		b = binary.AppendUvarint(wire.AppendBytes(b, storedKey), uint64(len(d.Tuples)))
		for _, t := range d.Tuples {
			b = wire.AppendBytes(b, t)
		}
	}
	r.encoded = b
	r.count(d)
}

// Documents yields the documents of a decoded write or backfill. Each document is valid until the
// next one is yielded.
func (c *Command) Documents() iter.Seq[*Document] {
	return func(yield func(*Document) bool) {
		for d := wire.NewDecoder(c.Rows.encoded); d.Left() > 0; {
			if !c.decodeDocument(&d) || !yield(&c.document) {
				return
			}
		}
	}
}

// decodeDocument decodes the next document into c.document, and reports whether it is valid.
func (c *Command) decodeDocument(d *wire.Decoder) bool {
	doc := &c.document
	*doc = Document{Index: decodeIndexID(d), Position: d.Uvarint(), Outcome: index.Outcome(d.U8()), Tuples: doc.Tuples[:0]}
	maxRows := uint64(index.MaxRowsPerDocument)
	if flags := byte(doc.Outcome); flags&inSupplement != 0 {
		doc.Supplement = index.Supplement{Exists: true, Clear: int(flags &^ (inSupplement | encryptedValue))}
		doc.Outcome = index.Indexed
		if flags&encryptedValue != 0 {
			doc.Outcome, maxRows = index.Encrypted, 1
		}
	}
	d.FailIf(doc.Outcome >= index.NumOutcomes || doc.Supplement.Clear > index.MaxFields)
	if doc.Outcome == index.Indexed || doc.Supplement.Exists {
		doc.Key = d.Take(d.Uvarint())
		n := d.Uvarint()
		d.FailIf(n == 0 || n > maxRows || (len(doc.Key) > 0) != c.Kind.isBackfill())
		for range d.Count(n, 1) {
			doc.Tuples = append(doc.Tuples, d.Take(d.Uvarint()))
		}
	}
	switch ops := c.Write.Ops; {
	case c.Kind.isBackfill():
		d.FailIf(doc.Index != c.Backfill.Index || doc.Position < c.Backfill.From || doc.Position >= c.Backfill.To)
	case doc.Position < uint64(len(ops)) && ops[doc.Position].Op == tlog.OpPut:
		doc.Key = ops[doc.Position].Key
	default:
		d.Fail()
	}
	return !d.Failed()
}

// validateRows checks the encoded rows of a decoded command, and sets their totals.
func (c *Command) validateRows() bool {
	for d := wire.NewDecoder(c.Rows.encoded); d.Left() > 0; {
		if !c.decodeDocument(&d) || !c.Rows.count(&c.document) {
			return false
		}
	}
	return c.Rows.isWithinLimits()
}
