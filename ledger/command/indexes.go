package command

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/tlog"
)

// newWriteCommand starts the encoding of a write of the given kind, with capacity for a body of
// size bytes. If t has indexes, the command is a KindIndexed that contains the rows of w.
func newWriteCommand(kind Kind, size int, t *index.Table, w *Write) ([]byte, Rows, error) {
	if t.Revision() == 0 {
		return newWriteHeader(kind, size, w), Rows{}, nil
	}
	rows, err := deriveRows(t, w.Ops, w.RowMeter)
	if err != nil {
		return nil, Rows{}, err
	}
	b := newWriteHeader(KindIndexed, 1+2*binary.MaxVarintLen64+len(rows.encoded)+size, w)
	return wire.AppendBytes(binary.AppendUvarint(append(b, byte(kind)), t.Revision()), rows.encoded), rows.Totals(), nil
}

func newCommand(kind Kind, size int) []byte {
	b := make([]byte, HeaderBytes, HeaderBytes+size)
	b[0] = byte(kind)
	return b
}

// unwrapIndexed decodes the fields that precede the write in a KindIndexed, and sets c.Kind to the
// kind of that write.
func (c *Command) unwrapIndexed(d *wire.Decoder) {
	c.Kind, c.IndexRevision = Kind(d.U8()), d.Uvarint()
	c.Rows.encoded = d.Take(d.Uvarint())
	d.FailIf(c.IndexRevision == 0 || (!c.Kind.IsWrite() && c.Kind != KindReserved))
}

// An IndexChange adds, rebuilds or drops an index.
type IndexChange struct {
	Principal string // the requester
	// Definition has the ID 0 if the index is added, because applying the command assigns the ID.
	Definition *index.Definition
}

// EncodeAddIndex returns the command that adds an index. It ignores d's ID.
func EncodeAddIndex(principal string, d index.Definition) ([]byte, error) {
	d.ID = 0
	return encodeIndexChange(KindAddIndex, principal, &d)
}

// EncodeSupplement returns the command that gives the index with d's ID a supplement with d.Clear.
// If the ID is 0, the command adds the index too.
func EncodeSupplement(principal string, d index.Definition) ([]byte, error) {
	return encodeIndexChange(KindSupplement, principal, &d)
}

// EncodeDropIndex returns the command that drops the index with d's ID.
func EncodeDropIndex(principal string, d index.Definition) ([]byte, error) {
	return encodeIndexChange(KindDropIndex, principal, &d)
}

func encodeIndexChange(kind Kind, principal string, d *index.Definition) ([]byte, error) {
	if len(principal) > MaxPrincipalBytes {
		return nil, fmt.Errorf("ledger: a principal must have at most %d bytes", MaxPrincipalBytes)
	}
	if err := d.Validate(); err != nil {
		return nil, err
	}
	value := d.Encode(false)
	if _, _, err := index.ParseDefinition(value); err != nil { // no member could apply the command
		return nil, err
	}
	b := newCommand(kind, 2+len(principal)+len(value))
	if kind == KindSupplement {
		b = append(b, byte(d.Clear))
	}
	return append(append(append(b, byte(len(principal))), principal...), value...), nil
}

func decodeIndexChange(d *wire.Decoder, kind Kind) IndexChange {
	var clearFields int
	if kind == KindSupplement {
		clearFields = int(d.U8())
	}
	principal := string(d.Take(uint64(d.U8())))
	definition, ready, err := index.ParseDefinition(d.Take(uint64(d.Left())))
	if err != nil || ready || clearFields > len(definition.Fields) || (kind != KindSupplement && (definition.ID == 0) != (kind == KindAddIndex)) {
		d.Fail()
		return IndexChange{}
	}
	definition.Clear = clearFields
	return IndexChange{principal, definition}
}

// A Backfill identifies the documents with seqs in [From, To) of one index.
type Backfill struct {
	Index    uint32
	From, To uint64
	Rebuild  index.Supplement // if it exists, the index is ready and only this supplement gets rows
}

// AddVersion is AddPendingVersion for a new index without a supplement.
func (r *Rows) AddVersion(def *index.Definition, version *tlog.Record, value []byte) {
	r.AddPendingVersion(&index.Index{Definition: def}, version, new(index.NewValue(erasure.IsEnvelope(version.ContentType), value, nil)))
}

// AddPendingVersion indexes an existing version of a document in the parts of x that are being
// built, and adds the result to r, for EncodeBackfill.
func (r *Rows) AddPendingVersion(x *index.Index, version *tlog.Record, value *index.Value) {
	d := Document{Index: x.ID, Position: version.Seq, Key: version.Key}
	d.Tuples, d.Outcome = x.Tuples(d.Key, value)
	if !x.Ready {
		r.add(&d, d.Key)
	}
	if x.Pending.Exists {
		r.addToSupplement(x, x.Pending, d, value, d.Key)
	}
}

// EncodeBackfill returns the command that appends the rows of the documents of f. The rows must be
// within the limits.
func EncodeBackfill(f Backfill, rows *Rows) []byte {
	b := newCommand(KindBackfill, 1+3*binary.MaxVarintLen64+len(rows.encoded))
	if f.Rebuild.Exists {
		b[0], b = byte(KindRebuild), append(b, byte(f.Rebuild.Clear))
	}
	b = binary.AppendUvarint(b, uint64(f.Index))
	return append(binary.AppendUvarint(binary.AppendUvarint(b, f.From), f.To), rows.encoded...)
}

func (c *Command) decodeBackfill(d *wire.Decoder) {
	var rebuild index.Supplement
	if c.Kind == KindRebuild {
		rebuild = index.Supplement{Exists: true, Clear: int(d.U8())}
	}
	c.Backfill = Backfill{Index: decodeIndexID(d), From: d.Uvarint(), To: d.Uvarint(), Rebuild: rebuild}
	d.FailIf(c.Backfill.From > c.Backfill.To)
	c.Rows.encoded = d.Take(uint64(d.Left()))
}

func decodeIndexID(d *wire.Decoder) uint32 {
	id := d.Uvarint()
	d.FailIf(id == 0 || id > math.MaxUint32)
	return uint32(id)
}
