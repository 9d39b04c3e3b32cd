package ledger

import (
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
)

// A DivergedError indicates that this replica's state differs from the state that the cluster
// agreed on, although all checksums are valid. The replica must stop serving and be rebuilt from
// its peers.
type DivergedError struct {
	What   string // the item that differs
	Detail string
}

func (e *DivergedError) Error() string {
	return fmt.Sprintf("ledger: this replica has diverged at %s: %s; its data directory must be rebuilt from the other members",
		e.What, e.Detail)
}

// Condition returns the code under which /health reports the error.
func (e *DivergedError) Condition() condition.Code { return condition.Corrupt }

// Errors returned by reads and writes. Corruption is reported as a *vfs.CorruptError.
var (
	// ErrVersionNotFound means that the requested seq is a tombstone, belongs to another key or is
	// beyond the end of the ledger.
	ErrVersionNotFound = errors.New("ledger: no such version of the key")
	// ErrIdempotencyMismatch means that the idempotency key was used for a different request.
	ErrIdempotencyMismatch = errors.New("ledger: the idempotency key was used for a different request")
	// ErrAnonymous means that the ledger is protected and the write has no principal.
	ErrAnonymous = errors.New("ledger: an access key is required to write to this ledger")
	// ErrReserved means that a key has the prefix reserved for the ledger's own writes.
	ErrReserved = errors.New("ledger: keys with the reserved prefix can be written only by the ledger itself")
	// ErrKeysChanged means that an access key change was validated against an older revision of the
	// key table and must be validated again.
	ErrKeysChanged = errors.New("ledger: the access keys changed after this change was validated")
	// ErrStaleLookups means that a command appended nothing because it was out of date: the lookups
	// for its checks were too old, the indexes changed after it was encoded, one of its
	// encryption keys was erased, or its guard no longer holds. The command must be encoded again.
	ErrStaleLookups = errors.New("ledger: the lookups for the command's checks are too old")
	// ErrCheckBeyondEnd means that a check refers to entries that the ledger does not have.
	ErrCheckBeyondEnd = errors.New("ledger: the seq of a check is beyond the end of the ledger")
	// ErrClosed means that the ledger has been closed.
	ErrClosed = errors.New("ledger: closed")
	// ErrNoSegment means that this replica does not have the requested segment.
	ErrNoSegment = errors.New("ledger: segment not found on this node")
	// ErrNoSpace means that there is no disk space for the installation marker. The installation
	// has not started.
	ErrNoSpace = errors.New("ledger: cannot install snapshot: no space left on the disk")
	// ErrUnrecorded means that a ledger restored from an archive has not yet recorded its segments.
	// Proofs of absence depend on those records.
	ErrUnrecorded = errors.New("ledger: the restored segments are not recorded in the ledger yet")
	// ErrRebuilding means that the ledger has no state until it installs a snapshot from a peer.
	ErrRebuilding = errors.New("ledger: the state is being rebuilt from the other members")
)

// A NotFoundError indicates that a key had no live version at the requested point.
type NotFoundError struct {
	Tombstone bool   // the key was deleted by entry Seq; otherwise it was never written
	Seq       uint64 // valid when Tombstone is set
	OpIndex   int    // index of the failed op in a Command; 0 for reads
}

func (e *NotFoundError) Error() string {
	if e.Tombstone {
		return fmt.Sprintf("ledger: key was deleted by entry %d", e.Seq)
	}
	return "ledger: key not found"
}

// A PreconditionError identifies the failed condition of a command.
type PreconditionError struct {
	OpIndex int // index into Command.Ops, or into Command.Checks if IsCheck is set
	IsCheck bool
	Exists  bool   // the key has a version, live or tombstone, and Seq is the newest
	Seq     uint64 // valid when Exists is set; for a range check, an entry that changed the range
}

func (e *PreconditionError) Error() string {
	if e.IsCheck {
		return fmt.Sprintf("ledger: check %d failed", e.OpIndex)
	}
	if !e.Exists {
		return fmt.Sprintf("ledger: precondition of op %d failed: the key was never written", e.OpIndex)
	}
	return fmt.Sprintf("ledger: precondition of op %d failed: the newest version is %d", e.OpIndex, e.Seq)
}

// A SubjectError indicates that a put has no subject, and cannot inherit the subject of its key,
// or that it names an erased subject in a write with UnlessErased, or that it has a subject in a
// closed tenant. Nothing was proposed.
type SubjectError struct {
	OpIndex     int
	Reason      string // why the put cannot inherit
	NamesErased bool

	IsTenantClosed bool
}

func (e *SubjectError) Error() string {
	if e.IsTenantClosed {
		return fmt.Sprintf("ledger: the key of op %d belongs to a closed tenant", e.OpIndex)
	}
	if e.NamesErased {
		return fmt.Sprintf("ledger: the subject of op %d was erased", e.OpIndex)
	}
	return fmt.Sprintf("ledger: the key of op %d has a subject, but %s", e.OpIndex, e.Reason)
}

// An ErasedError identifies a condition that refers to a value which was erased after the caller
// may have read it. Nothing was proposed.
type ErasedError struct {
	OpIndex int // as in PreconditionError
	IsCheck bool
	Seq     uint64 // of the erased value
}

func (e *ErasedError) Error() string {
	return fmt.Sprintf("ledger: a condition depends on entry %d, whose value was erased", e.Seq)
}
