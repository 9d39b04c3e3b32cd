package command

import (
	"encoding/binary"
	"fmt"
	"runtime"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// docs/reference/format/command.md specifies the encoding.
//
// The timestamp is at a fixed offset, so the leader can stamp a command that another member
// encoded.

// EncodeWrite encodes a write without lookups, for a ledger without indexes.
func EncodeWrite(w *Write) ([]byte, error) { return EncodeIndexed(w, Lookups{}, nil) }

// EncodeIndexed encodes a write, its lookups and its rows in t's indexes, with a zero timestamp. It
// rejects a write that exceeds an API limit. The caller must enforce any lower configured limits.
func EncodeIndexed(w *Write, found Lookups, t *index.Table) ([]byte, error) {
	data, _, err := EncodeWithTotals(w, found, t)
	return data, err
}

// EncodeWithTotals is like EncodeIndexed, and also returns the totals of the rows.
func EncodeWithTotals(w *Write, found Lookups, t *index.Table) ([]byte, Rows, error) {
	size, err := w.validate()
	if err != nil {
		return nil, Rows{}, err
	}
	if err := found.validate(w); err != nil {
		return nil, Rows{}, err
	}
	kind := w.kind()
	b, rows, err := newWriteCommand(kind, size+binary.MaxVarintLen64+found.maxBytes(), t, w)
	if err != nil {
		return nil, Rows{}, err
	}
	switch kind {
	case KindExtended:
		b = w.appendExtension(b, found.KeysUnusedBelow)
	case KindReconciled:
		b = appendClaims(b, w.Claims)
	}
	return found.append(w.append(b), w.Ops), rows, nil
}

// kind returns the kind that encodes a client's write.
func (w *Write) kind() Kind {
	switch {
	case w.IsExtended():
		return KindExtended
	case len(w.Claims) > 0:
		return KindReconciled
	}
	return KindWrite
}

// validate checks the write against the limits and returns an upper bound on its encoded size.
func (w *Write) validate() (size int, err error) {
	if len(w.Ops) == 0 || len(w.Ops) > MaxBatchOps {
		return 0, fmt.Errorf("ledger: a command must have 1 to %d ops, got %d", MaxBatchOps, len(w.Ops))
	}
	if !w.isKeyEncodable() || len(w.Principal) > MaxPrincipalBytes {
		return 0, fmt.Errorf("ledger: idempotency key or principal is too long")
	}
	size = 1 + len(w.IdempotencyKey) + merkle.HashSize + 1 + len(w.Principal) + binary.MaxVarintLen64
	for i := range w.Ops {
		op := &w.Ops[i]
		if err := op.validate(); err != nil {
			return 0, fmt.Errorf("ledger: op %d: %w", i, err)
		}
		size += 3 + len(op.Key) + len(op.ContentType) + len(op.Value) + 2*binary.MaxVarintLen64
		if op.Add != nil {
			size += 3 * maxIntegerBytes
		}
		if op.keepsTerms() {
			size += maxPrefixBytes
		}
		for _, c := range op.Conditions {
			size += c.maxBytes()
		}
	}
	if w.IsExtended() {
		size += 1 + 4*binary.MaxVarintLen64
	}
	if w.Decision != nil {
		size += w.Decision.maxBytes()
	}
	if err := w.validateDecision(); err != nil {
		return 0, fmt.Errorf("ledger: %w", err)
	}
	for i := range w.Checks {
		size += w.Checks[i].maxBytes()
	}
	if len(w.Claims) > 0 {
		if err := w.ValidateClaims(); err != nil {
			return 0, err
		}
	}
	return size, w.ValidateChecks()
}

// append appends the body of a write, without lookups.
func (w *Write) append(b []byte) []byte {
	b = append(b, byte(len(w.IdempotencyKey)))
	if w.IdempotencyKey != "" {
		b = append(b, w.IdempotencyKey...)
		b = append(b, w.RequestHash[:]...)
	}
	b = append(b, byte(len(w.Principal)))
	b = append(b, w.Principal...)
	b = binary.AppendUvarint(b, uint64(len(w.Ops)))
	for i := range w.Ops {
		b = appendOp(b, &w.Ops[i])
	}
	return b
}

func appendOp(b []byte, op *Op) []byte {
	if op.keepsTerms() {
		b = op.Add.InBook.appendPrefix(b)
	}

	switch {
	case op.Add != nil && op.Add.OnlyBalance:
		b = op.Add.Append(append(b, opAddToBalance))
	case op.Add != nil:
		b = op.Add.Append(append(b, opAdd))
	case op.OnlyZeroBalance:
		b = append(b, opDeleteZeroBalance)
	default:
		b = append(b, byte(op.Op))
	}
	b = binary.AppendUvarint(b, uint64(len(op.Key)))
	b = append(b, op.Key...)
	b = append(b, byte(len(op.ContentType)))
	b = append(b, op.ContentType...)
	b = append(b, byte(len(op.Conditions)))
	for i := range op.Conditions {
		b = appendCondition(b, &op.Conditions[i])
	}
	b = binary.AppendUvarint(b, uint64(len(op.Value)))
	return appendValue(b, op.Value)
}

// maxBytes returns an upper bound on the encoded size of c.
func (c *Condition) maxBytes() int { return 2 + binary.MaxVarintLen64 + 8*len(c.Seqs) }

func appendCondition(b []byte, c *Condition) []byte {
	b = wire.AppendBool(append(b, byte(c.Kind)), c.Any)
	b = binary.AppendUvarint(b, uint64(len(c.Seqs)))
	for _, s := range c.Seqs {
		b = binary.BigEndian.AppendUint64(b, s)
	}
	return b
}

// appendValue appends a value in chunks and yields between them. A copy cannot be preempted, and
// copying a large value into new memory takes long enough to delay heartbeats.
func appendValue(b, value []byte) []byte {
	const chunkBytes = 1 << 20
	for len(value) > chunkBytes {
		b = append(b, value[:chunkBytes]...)
		value = value[chunkBytes:]
		runtime.Gosched()
	}
	return append(b, value...)
}

// EncodeSeal returns the command that seals the memtable starting at seq first, or the active one
// for SealAny.
func EncodeSeal(first uint64) []byte {
	b := make([]byte, HeaderBytes, HeaderBytes+8)
	b[0] = byte(KindSeal)
	return binary.BigEndian.AppendUint64(b, first)
}

// EncodeRecord returns the command that records a built segment.
func EncodeRecord(d tlog.Descriptor) []byte {
	b := make([]byte, HeaderBytes, HeaderBytes+64)
	b[0] = byte(KindRecord)
	return d.Append(b)
}

// EncodeTree returns the command that records the next in-memory tree, unless proofs already cover
// the first size entries.
func EncodeTree(size uint64) []byte {
	b := make([]byte, HeaderBytes, HeaderBytes+8)
	b[0] = byte(KindTree)
	return binary.BigEndian.AppendUint64(b, size)
}

// EncodeCheck returns the command that compares every replica's ledger root with the agreed one.
func EncodeCheck(c RootCheck) []byte {
	b := make([]byte, HeaderBytes, HeaderBytes+8+merkle.HashSize)
	b[0] = byte(KindCheck)
	b = binary.BigEndian.AppendUint64(b, c.Size)
	return append(b, c.Root[:]...)
}

// EncodeMerge returns the command that schedules a compaction of the segments in r.
func EncodeMerge(r manifest.Range) []byte { return encodeRange(KindMerge, r) }

// EncodeAbandon returns the command that cancels the pending compaction of the segments in r.
func EncodeAbandon(r manifest.Range) []byte { return encodeRange(KindAbandon, r) }

func encodeRange(kind Kind, r manifest.Range) []byte {
	b := make([]byte, HeaderBytes, HeaderBytes+2*8)
	b[0] = byte(kind)
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, r.FirstSeq), r.LastSeq)
}

// EncodeTiered returns the command that records a segment's object.
func EncodeTiered(t *Tiered) []byte {
	b := make([]byte, HeaderBytes, HeaderBytes+4*8+2*merkle.HashSize+2+len(t.Object.Name))
	b[0] = byte(KindTiered)
	b = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, t.FirstSeq), t.LastSeq)
	b = append(b, t.Root[:]...)
	b = binary.BigEndian.AppendUint64(b, t.Object.Bytes)
	b = append(b, t.Object.SHA256[:]...)
	b = binary.BigEndian.AppendUint64(b, t.Object.MetaOffset)
	b = binary.BigEndian.AppendUint16(b, uint16(len(t.Object.Name)))
	return append(b, t.Object.Name...)
}
