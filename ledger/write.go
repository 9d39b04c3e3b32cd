package ledger

import (
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
)

// Entry is one entry of the ledger.
type Entry = sstable.Entry

// Aliases for the types of package command, which encodes writes, for callers that import only this
// package.
type (
	Command       = command.Write
	WriteOp       = command.Op
	Check         = command.Check
	Condition     = command.Condition
	ConditionKind = command.ConditionKind
	Lookups       = command.Lookups
	Lookup        = command.Lookup
	RootCheck     = command.RootCheck
)

// API limits and condition kinds. See package command.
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
)

// OwnedKey calls command.OwnedKey.
func OwnedKey(principal, key string) string { return command.OwnedKey(principal, key) }

// MaxSnapshotBytes limits the size of an encoded state. It fits a full idempotency window and a
// million segments.
const MaxSnapshotBytes = 512 << 20

// A Receipt describes the entries that a committed command appended.
type Receipt struct {
	FirstSeq uint64
	Count    uint64
	Time     int64       // microseconds since the epoch
	LeafHash merkle.Hash // leaf hash of the first entry
	Replayed bool        // the entries were appended by an earlier command with the same idempotency key
	// Inherited indicates that a put has inherited the subject of its key. The node that received
	// the write sets it.
	Inherited bool
}
