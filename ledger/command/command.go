package command

import (
	"encoding/binary"
	"errors"

	"github.com/scribe-ledger/scribe/internal/cluster/checklist"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// Kind is the type of a command, stored in its first byte.
type Kind uint8

const (
	KindWrite  Kind = 1
	KindSeal   Kind = 2
	KindRecord Kind = 3
	KindCheck  Kind = 4
	KindMerge  Kind = 5
	KindTiered Kind = 6
	// KindReserved is an internal write under the reserved prefix.
	KindReserved Kind = 7
	// KindSigned is a signed checkpoint, and KindSigners is a change of signing keys.
	KindSigned  Kind = 8
	KindSigners Kind = 9
	// KindTree records an in-memory tree of unsealed entries.
	KindTree Kind = 10
	// KindReconciled is a write with claims.
	KindReconciled Kind = 11
	// KindExtended is a write with checks, a retention, the batch mark or a book revision, and optionally claims.
	KindExtended Kind = 12
	// KindIndexed wraps a write of any kind with its index rows. A decoded Command has the kind of
	// the wrapped write.
	KindIndexed   Kind = 13
	KindAddIndex  Kind = 14
	KindDropIndex Kind = 15
	// KindBackfill appends the rows of documents that precede their index.
	KindBackfill Kind = 16
	// KindEncrypted wraps a client's write, which may be a KindIndexed, with its erasure revision. A
	// decoded Command has the kind of the write.
	KindEncrypted Kind = 17
	// KindErasure records the key store or the status of a subject.
	KindErasure Kind = 18
	// KindLoss records the loss of subject keys.
	KindLoss Kind = 19
	// KindGuarded is a KindEncrypted with a Guard, whose erasure revision may be 0.
	KindGuarded Kind = 20
	// KindSupplement adds an index with a supplement, or begins the rebuild of an index.
	KindSupplement Kind = 24
	// KindRebuild is a KindBackfill for the supplement of an index that is ready.
	KindRebuild Kind = 25
	// KindAudit is an auditor's confirmation.
	KindAudit Kind = 26
	// KindChecklist changes the steps that remain after a restore or a recovery.
	KindChecklist Kind = 27
	// KindAbandon cancels a pending compaction.
	KindAbandon Kind = 28
)

// A Command is a decoded command. Kind determines which fields other than Time are set. Slices
// alias the encoded command.
type Command struct {
	Kind     Kind
	Time     int64           // microseconds since the epoch; 0 until the leader stamps it
	Write    Write           // KindWrite, KindReserved, KindReconciled, KindExtended
	Lookups  Lookups         // KindWrite, KindReconciled, KindExtended
	First    uint64          // KindSeal: first seq of the memtable, or SealAny
	Record   tlog.Descriptor // KindRecord
	Check    RootCheck       // KindCheck
	Merge    manifest.Range  // KindMerge, KindAbandon
	Tiered   Tiered          // KindTiered
	Reserved Reserved        // KindReserved
	Signed   Signed          // KindSigned
	Audit    *sign.Audit     // KindAudit
	Signers  Signers         // KindSigners
	Size     uint64          // KindTree: the number of entries that proofs should cover

	Checklist *checklist.Change // KindChecklist

	// IndexRevision is the revision of the index table from which the Rows of a write were derived.
	IndexRevision uint64
	Rows          Rows        // writes and backfills; see Documents
	Backfill      Backfill    // KindBackfill, KindRebuild
	IndexChange   IndexChange // KindAddIndex, KindDropIndex, KindSupplement

	Erasure erasure.Change // KindErasure, KindLoss

	document Document // buffer for Documents
}

// A RootCheck is the agreed root of the ledger's first Size entries.
type RootCheck struct {
	Size uint64
	Root merkle.Hash
}

// Tiered states that the recorded segment of a range has a verified object.
type Tiered struct {
	manifest.Range
	Root   merkle.Hash
	Object manifest.Object
}

const (
	// HeaderBytes is the size of the kind and timestamp that precede a command's body.
	HeaderBytes = 1 + 8
	// SealAny seals the active memtable regardless of its first seq.
	SealAny = ^uint64(0)
)

// ErrMalformed indicates that data is not a valid command.
var ErrMalformed = errors.New("ledger: malformed command")

// StampTime sets the timestamp of an encoded command, in microseconds since the epoch. The leader
// calls it when proposing.
func StampTime(data []byte, micros int64) {
	binary.BigEndian.PutUint64(data[1:], uint64(micros))
}
