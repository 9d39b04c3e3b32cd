package command

import (
	"encoding/binary"
	"fmt"
	"runtime"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// The encoding of a command is big-endian:
//
//	kind u8 · time u64 · body
//
//	body of a write:   idempotency length u8 · idempotency key · request hash 32 (only with a key)
//	                   principal length u8 · principal · op count uvarint · ops · findings, or nothing
//	op:                op u8 · key length uvarint · key · content-type length u8 · content type
//	                   condition count u8 · conditions · value length uvarint · value
//	condition:         kind u8 · any u8 · seq count uvarint · seqs u64 …
//	findings:          version u8, 1 · ledger size uvarint · per op that has a condition or deletes:
//	                   0 no version, 1 a tombstone, 2 live u8 · its seq uvarint (not with 0)
//	body of a seal:    first seq u64 of the memtable to seal, or SealAny
//	body of a record:  descriptor (tlog.Descriptor)
//	body of a check:   ledger size u64 · root of its tree 32
//	body of a merge:   first seq u64 · last seq u64 of the segments that become one
//	body of a tiered:  first seq u64 · last seq u64 · root 32 of the segment · bytes u64 · SHA-256 32 · meta offset u64
//	                   · name length u16 · name of its object
//	body of a reserved write:  prefix length u16 · prefix · basis u64 · body of a write without findings
//
// The time has a fixed place, so that the leader can stamp a command that another member has encoded.

// EncodeWrite is EncodeFound without findings.
func EncodeWrite(w *Write) ([]byte, error) { return EncodeFound(w, Findings{}) }

// EncodeFound returns an encoded write with time zero, and with its findings. It refuses what breaks a limit of the contract. The
// caller checks lower limits that configuration has set.
func EncodeFound(w *Write, found Findings) ([]byte, error) {
	size, err := w.check()
	if err != nil {
		return nil, err
	}
	if err := found.check(w.Ops); err != nil {
		return nil, err
	}
	b := make([]byte, HeaderBytes, HeaderBytes+size+found.maxBytes())
	b[0] = byte(KindWrite)
	return found.append(w.append(b)), nil
}

// check says which limit a write breaks, or how many bytes append adds at most.
func (w *Write) check() (size int, err error) {
	if len(w.Ops) == 0 || len(w.Ops) > MaxBatchOps {
		return 0, fmt.Errorf("ledger: a command has 1 to %d ops, not %d", MaxBatchOps, len(w.Ops))
	}
	if !w.keyFits() || len(w.Principal) > MaxPrincipalBytes {
		return 0, fmt.Errorf("ledger: idempotency key or principal is too long")
	}
	size = 1 + len(w.IdempotencyKey) + merkle.HashSize + 1 + len(w.Principal) + binary.MaxVarintLen64
	for i := range w.Ops {
		op := &w.Ops[i]
		if err := op.check(); err != nil {
			return 0, fmt.Errorf("ledger: op %d: %w", i, err)
		}
		size += 3 + len(op.Key) + len(op.ContentType) + len(op.Value) + 2*binary.MaxVarintLen64
		for _, c := range op.Conditions {
			size += 2 + binary.MaxVarintLen64 + 8*len(c.Seqs)
		}
	}
	return size, nil
}

// append appends the body of a write, without findings.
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
	b = append(b, byte(op.Op))
	b = binary.AppendUvarint(b, uint64(len(op.Key)))
	b = append(b, op.Key...)
	b = append(b, byte(len(op.ContentType)))
	b = append(b, op.ContentType...)
	b = append(b, byte(len(op.Conditions)))
	for _, c := range op.Conditions {
		var isAny byte
		if c.Any {
			isAny = 1
		}
		b = append(b, byte(c.Kind), isAny)
		b = binary.AppendUvarint(b, uint64(len(c.Seqs)))
		for _, s := range c.Seqs {
			b = binary.BigEndian.AppendUint64(b, s)
		}
	}
	b = binary.AppendUvarint(b, uint64(len(op.Value)))
	return appendValue(b, op.Value)
}

// appendValue appends a value, and lets other goroutines run between two pieces. Nothing interrupts a copy, and that of a
// large value into new memory takes long enough to hold up a node's heartbeats.
func appendValue(b, value []byte) []byte {
	const piece = 1 << 20
	for len(value) > piece {
		b = append(b, value[:piece]...)
		value = value[piece:]
		runtime.Gosched()
	}
	return append(b, value...)
}

// EncodeSeal returns the command that seals the memtable whose first seq is first (SealAny: whichever is active).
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

// EncodeCheck returns the command that compares every replica's ledger root with the agreed one.
func EncodeCheck(c RootCheck) []byte {
	b := make([]byte, HeaderBytes, HeaderBytes+8+merkle.HashSize)
	b[0] = byte(KindCheck)
	b = binary.BigEndian.AppendUint64(b, c.Size)
	return append(b, c.Root[:]...)
}

// EncodeMerge returns the command that decides that the segments of these seqs become one.
func EncodeMerge(r manifest.Range) []byte {
	b := make([]byte, HeaderBytes, HeaderBytes+2*8)
	b[0] = byte(KindMerge)
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, r.FirstSeq), r.LastSeq)
}

// EncodeTiered returns the command that gives the recorded segment of a range its object.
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
