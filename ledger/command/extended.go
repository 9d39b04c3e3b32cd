package command

import (
	"encoding/binary"
	"math"

	"github.com/scribe-ledger/scribe/internal/base/wire"
)

// LevelExtended is the feature level that added checks, retention and the batch mark. The log of an
// older directory has none of them.
const LevelExtended = 5

// The flags of an extended write. Each flag except flagBatch and flagRerun indicates that a field follows.
const (
	flagBatch byte = 1 << iota
	flagRetention
	flagClaims
	flagChecks
	flagRejections
	flagRerun
	flagBooks
	flagDecision
)

// IsExtended reports whether the write must be encoded as KindExtended.
func (w *Write) IsExtended() bool { return w.flags()&^flagClaims != 0 }

// HasFinalRejections reports whether CountsRejections applies: the write can be rejected, and has an
// idempotency key with a retention.
func (w *Write) HasFinalRejections() bool {
	return w.CountsRejections && w.Retention > 0 && w.IdempotencyKey != "" && (len(w.Checks) > 0 || Dependent(w.Ops) > 0)
}

func (w *Write) flags() (flags byte) {
	if w.IsBatch {
		flags |= flagBatch
	}
	if w.Retention > 0 && (w.IdempotencyKey != "" || len(w.Claims) > 0) {
		flags |= flagRetention
	}
	if len(w.Claims) > 0 {
		flags |= flagClaims
	}
	if len(w.Checks) > 0 {
		flags |= flagChecks
	}
	if w.HasFinalRejections() {
		flags |= flagRejections
	}
	if w.IsRerun && flags&flagRejections != 0 {
		flags |= flagRerun
	}
	if w.BookRevision != 0 {
		flags |= flagBooks
	}
	if w.Decision != nil {
		flags |= flagDecision
	}
	return flags
}

// appendExtension appends the fields that precede the write body in an extended write.
func (w *Write) appendExtension(b []byte, keysUnusedBelow uint64) []byte {
	flags := w.flags()
	b = append(b, flags)
	if flags&flagRetention != 0 {
		b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(w.Retention)), keysUnusedBelow)
	}
	if flags&flagClaims != 0 {
		b = appendClaims(b, w.Claims)
	}
	if flags&flagChecks != 0 {
		b = appendChecks(b, w.Checks)
	}
	if flags&flagRejections != 0 {
		b = binary.AppendUvarint(b, w.Rejections)
	}
	if flags&flagBooks != 0 {
		b = binary.AppendUvarint(b, w.BookRevision)
	}
	if flags&flagDecision != 0 {
		b = w.Decision.append(b)
	}
	return b
}

// decodeExtended decodes an extended write, except for its lookups. A write has only one encoding,
// so the flags must be exactly those that the encoder would set.
func decodeExtended(d *wire.Decoder, w *Write) (keysUnusedBelow uint64) {
	flags := d.U8()
	w.IsBatch, w.IsRerun = flags&flagBatch != 0, flags&flagRerun != 0
	if flags&flagRetention != 0 {
		if nanos := d.Uvarint(); nanos <= math.MaxInt64 {
			w.Retention = Duration(nanos)
		}
		keysUnusedBelow = d.Uvarint()
	}
	if flags&flagClaims != 0 {
		w.Claims = decodeClaims(d)
	}
	if flags&flagChecks != 0 {
		w.Checks = decodeChecks(d)
	}
	w.CountsRejections = flags&flagRejections != 0
	if w.CountsRejections {
		w.Rejections = d.Uvarint()
	}
	if flags&flagBooks != 0 {
		w.BookRevision = d.Uvarint()
	}
	if flags&flagDecision != 0 {
		w.Decision = decodeDecision(d)
	}
	decodeWrite(d, w)
	if flags != w.flags() || !w.IsExtended() {
		d.Fail()
	}
	return keysUnusedBelow
}
