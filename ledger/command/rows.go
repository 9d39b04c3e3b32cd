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

// Limits of the index rows of one command. The rows of a single put always fit.
const (
	MaxRows     = 1 << 18
	MaxRowBytes = index.MaxIndexes * index.MaxRowsPerDocument * MaxKeyBytes // of the rows' keys
)

// ErrTooManyRows indicates that the index rows of a write exceed MaxRows or MaxRowBytes.
var ErrTooManyRows = fmt.Errorf("the batch needs more than %d index rows, or more than %d MiB of them: split it into smaller batches",
	MaxRows, MaxRowBytes>>20)

// Rows holds the result of indexing some documents: for each document and index, the outcome and
// any rows. The proposer derives Rows from the documents' values, so that applying a command parses
// no JSON. The zero value is empty.
//
// Each document is encoded as:
//
//	index ID uvarint · position uvarint · outcome u8 · and only if the outcome is index.Indexed:
//	key length uvarint · key (empty in a write) · tuple count uvarint · tuples (length uvarint)
type Rows struct {
	Count int // of rows
	Bytes int // of the rows' keys

	encoded []byte
}

// A Document is one version of a key, as one index sees it.
type Document struct {
	Index    uint32
	Position uint64 // in a write, the index of the op; in a backfill, the version's seq
	Outcome  index.Outcome
	Key      []byte // unset in a backfill if there are no tuples
	Tuples   []index.Tuple
}

// DeriveRows returns the rows that the puts among ops have in t's indexes, or ErrTooManyRows.
func DeriveRows(t *index.Table, ops []Op) (r Rows, err error) {
	indexes := t.All()
	for i := 0; i < len(ops) && len(indexes) > 0; i++ {
		op := &ops[i]
		value := index.Value{Bytes: op.Value, IsEncrypted: erasure.IsEnvelope(op.ContentType)}
		for j := range indexes {
			if x := &indexes[j]; op.Op == tlog.OpPut && x.Covers(op.Key) {
				d := Document{Index: x.ID, Position: uint64(i), Key: op.Key}
				d.Tuples, d.Outcome = x.Tuples(op.Key, &value)
				r.add(&d, nil)
			}
		}
		if !r.isWithinLimits() {
			return Rows{}, ErrTooManyRows
		}
	}
	return r, nil
}

func (r *Rows) isWithinLimits() bool { return r.Count <= MaxRows && r.Bytes <= MaxRowBytes }

// add appends a document. storedKey is its key, or nil if the command has the key elsewhere.
func (r *Rows) add(d *Document, storedKey []byte) {
	b := r.encoded
	if b == nil {
		b = make([]byte, 0, 128)
	}
	b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(d.Index)), d.Position)
	if b = append(b, byte(d.Outcome)); d.Outcome == index.Indexed {
		b = binary.AppendUvarint(appendBytes(b, storedKey), uint64(len(d.Tuples)))
		for _, t := range d.Tuples {
			b = appendBytes(b, t)
		}
	}
	r.encoded = b
	r.Count += len(d.Tuples)
	for _, t := range d.Tuples {
		r.Bytes += index.RowKeyBytes(t, d.Key)
	}
}

func appendBytes(b, field []byte) []byte {
	return append(binary.AppendUvarint(b, uint64(len(field))), field...)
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
	d.FailIf(doc.Outcome >= index.NumOutcomes)
	if doc.Outcome == index.Indexed {
		doc.Key = d.Take(d.Uvarint())
		n := d.Uvarint()
		d.FailIf(n == 0 || n > index.MaxRowsPerDocument || (len(doc.Key) > 0) != (c.Kind == KindBackfill))
		for range d.Count(n, 1) {
			doc.Tuples = append(doc.Tuples, d.Take(d.Uvarint()))
		}
	}
	switch ops := c.Write.Ops; {
	case c.Kind == KindBackfill:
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
		if !c.decodeDocument(&d) {
			return false
		}
		for _, t := range c.document.Tuples {
			n := index.RowKeyBytes(t, c.document.Key)
			if n > MaxKeyBytes {
				return false
			}
			c.Rows.Count++
			c.Rows.Bytes += n
		}
	}
	return c.Rows.isWithinLimits()
}
