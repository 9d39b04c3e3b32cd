package ledger

import (
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/base/condition"
)

// DivergedError says that this replica's state differs from what the cluster agreed on, though every checksum holds. It
// must stop serving and be rebuilt from its peers.
type DivergedError struct {
	What   string // what differs
	Detail string
}

func (e *DivergedError) Error() string {
	return fmt.Sprintf("ledger: this replica has diverged at %s: %s; its data directory must be rebuilt from the other members",
		e.What, e.Detail)
}

// Condition returns the code under which /health reports the error.
func (e *DivergedError) Condition() condition.Code { return condition.Corrupt }

// Errors of reads and writes. Corruption comes as *vfs.CorruptError.
var (
	// ErrVersionNotFound: the seq asked for is a tombstone, another key's entry, or beyond the end.
	ErrVersionNotFound = errors.New("ledger: no such version of the key")
	// ErrIdempotencyMismatch: the idempotency key was used for another request.
	ErrIdempotencyMismatch = errors.New("ledger: the idempotency key was used for a different request")
	// ErrAnonymous: the ledger is protected, and nobody stands behind the write.
	ErrAnonymous = errors.New("ledger: it takes a key to write to this ledger")
	// ErrReserved: a key is below the prefix that only the ledger itself writes to.
	ErrReserved = errors.New("ledger: only the ledger itself writes below its reserved prefix")
	// ErrKeysChanged: a change of the clients' keys was judged by others than there are now, and is to be judged anew.
	ErrKeysChanged = errors.New("ledger: the keys have changed since this change of them was judged")
	// ErrClosed: the ledger was closed.
	ErrClosed = errors.New("ledger: closed")
	// ErrNoSegment: the segment asked for is not here.
	ErrNoSegment = errors.New("ledger: no such segment here")
	// ErrNoRoom: the disk has no room for the note that begins an installation; nothing was begun.
	ErrNoRoom = errors.New("ledger: no space to begin the installation of a snapshot")
	// ErrUnrecorded: a proof of absence stands on the entries that record the segments, and these are yet to come, in a ledger
	// that was restored from its archive.
	ErrUnrecorded = errors.New("ledger: its segments are not recorded yet")
	// ErrRebuilding: there is no state yet; it comes from the other members.
	ErrRebuilding = errors.New("ledger: the state is being rebuilt from the other members")
)

// NotFoundError says that a key has no live version (at the moment asked for).
type NotFoundError struct {
	Tombstone bool   // the key was deleted, by the entry Seq; otherwise it was never written
	Seq       uint64 // valid when Tombstone is set
	OpIndex   int    // the op of a Command that failed; 0 for reads
}

func (e *NotFoundError) Error() string {
	if e.Tombstone {
		return fmt.Sprintf("ledger: key was deleted by entry %d", e.Seq)
	}
	return "ledger: key not found"
}

// PreconditionError says which condition of a command failed.
type PreconditionError struct {
	OpIndex int
	Exists  bool   // the key has a newest version (live or tombstone), and Seq is it
	Seq     uint64 // valid when Exists is set
}

func (e *PreconditionError) Error() string {
	if !e.Exists {
		return fmt.Sprintf("ledger: precondition of op %d failed: the key was never written", e.OpIndex)
	}
	return fmt.Sprintf("ledger: precondition of op %d failed: the newest version is %d", e.OpIndex, e.Seq)
}
