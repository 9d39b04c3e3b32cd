package ledger

import (
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
)

// Entry is one entry of the ledger.
type Entry = sstable.Entry

// A write is encoded by package command. Its types have these names here, too, for callers that only use the ledger.
type (
	Command       = command.Write
	WriteOp       = command.Op
	Condition     = command.Condition
	ConditionKind = command.ConditionKind
	Findings      = command.Findings
	Finding       = command.Finding
	RootCheck     = command.RootCheck
)

// Limits of the contract, and kinds of conditions: see package command.
const (
	MaxKeyBytes         = command.MaxKeyBytes
	MaxValueBytes       = command.MaxValueBytes
	MaxValueBytesLimit  = command.MaxValueBytesLimit
	MaxContentTypeBytes = command.MaxContentTypeBytes
	MaxPrincipalBytes   = command.MaxPrincipalBytes
	MaxConditionSeqs    = command.MaxConditionSeqs
	MaxBatchOps         = command.MaxBatchOps
	MaxBatchBytes       = command.MaxBatchBytes
	MaxIdempotencyBytes = command.MaxIdempotencyBytes

	IfMatch     = command.IfMatch
	IfNoneMatch = command.IfNoneMatch
	IfUnchanged = command.IfUnchanged

	LevelUnchanged = command.LevelUnchanged
)

// OwnedKey is command.OwnedKey.
func OwnedKey(principal, key string) string { return command.OwnedKey(principal, key) }

// MaxSnapshotBytes bounds an encoded state: a full idempotency window and a million segments fit.
const MaxSnapshotBytes = 512 << 20

// Receipt says what a committed command appended.
type Receipt struct {
	FirstSeq uint64
	Count    uint64
	Time     int64       // microseconds since the epoch
	LeafHash merkle.Hash // of the first entry
	Replayed bool        // an earlier command with the same idempotency key appended it, not this one
}
