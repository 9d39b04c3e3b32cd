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

// LevelIndexes is the feature level that indexes require.
const LevelIndexes = 5

// newWriteCommand starts the encoding of a write of the given kind, with capacity for a body of
// size bytes. If t has indexes, the command is a KindIndexed that contains the rows of w.
func newWriteCommand(kind Kind, size int, t *index.Table, w *Write) ([]byte, error) {
	if t.Revision() == 0 {
		return newWriteHeader(kind, size, w), nil
	}
	rows, err := DeriveRows(t, w.Ops)
	if err != nil {
		return nil, err
	}
	b := newWriteHeader(KindIndexed, 1+2*binary.MaxVarintLen64+len(rows.encoded)+size, w)
	return appendBytes(binary.AppendUvarint(append(b, byte(kind)), t.Revision()), rows.encoded), nil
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
	d.FailIf(c.IndexRevision == 0 || !c.Kind.IsWrite() && c.Kind != KindReserved)
}

// An IndexChange adds or drops an index.
type IndexChange struct {
	Principal string // the requester
	// Definition has the ID 0 in a KindAddIndex, because applying the command assigns the ID.
	Definition *index.Definition
}

// EncodeAddIndex returns the command that adds an index. It ignores d's ID.
func EncodeAddIndex(principal string, d index.Definition) ([]byte, error) {
	d.ID = 0
	return encodeIndexChange(KindAddIndex, principal, &d)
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
	b := append(newCommand(kind, 1+len(principal)+len(value)), byte(len(principal)))
	return append(append(b, principal...), value...), nil
}

func decodeIndexChange(d *wire.Decoder, kind Kind) IndexChange {
	principal := string(d.Take(uint64(d.U8())))
	definition, ready, err := index.ParseDefinition(d.Take(uint64(d.Left())))
	d.FailIf(err != nil || ready || (definition.ID == 0) != (kind == KindAddIndex))
	return IndexChange{principal, definition}
}

// A Backfill identifies the documents with seqs in [From, To) of one index.
type Backfill struct {
	Index    uint32
	From, To uint64
}

// AddVersion indexes an existing version of a document and adds the outcome and any rows to r, for
// EncodeBackfill.
func (r *Rows) AddVersion(def *index.Definition, version *tlog.Record, value []byte) {
	d := Document{Index: def.ID, Position: version.Seq, Key: version.Key}
	d.Tuples, d.Outcome = def.Tuples(d.Key, &index.Value{Bytes: value, IsEncrypted: erasure.IsEnvelope(version.ContentType)})
	r.add(&d, d.Key)
}

// EncodeBackfill returns the command that appends the rows of the documents of f. The rows must be
// within the limits.
func EncodeBackfill(f Backfill, rows *Rows) []byte {
	b := binary.AppendUvarint(newCommand(KindBackfill, 3*binary.MaxVarintLen64+len(rows.encoded)), uint64(f.Index))
	return append(binary.AppendUvarint(binary.AppendUvarint(b, f.From), f.To), rows.encoded...)
}

func (c *Command) decodeBackfill(d *wire.Decoder) {
	c.Backfill = Backfill{Index: decodeIndexID(d), From: d.Uvarint(), To: d.Uvarint()}
	d.FailIf(c.Backfill.From > c.Backfill.To)
	c.Rows.encoded = d.Take(uint64(d.Left()))
}

func decodeIndexID(d *wire.Decoder) uint32 {
	id := d.Uvarint()
	d.FailIf(id == 0 || id > math.MaxUint32)
	return uint32(id)
}
