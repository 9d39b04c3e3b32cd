package archive

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

var (
	// ErrNothingPublished means that the store has no published state.
	ErrNothingPublished = errors.New("archive: nothing is published")
	// ErrBehind means that the published state is newer than the one being published.
	ErrBehind = errors.New("archive: the published state is newer")
	// ErrOvertaken means that the archive no longer has the version in Publication.IfVersion.
	ErrOvertaken = errors.New("archive: another publication came first")
	// ErrFormat means that the archive was written by a newer version in an unsupported format.
	ErrFormat = errors.New("archive: unknown format")
)

// ForeignError means that a store holds another ledger's archive.
type ForeignError struct {
	Store     string
	Has, Want Identity
}

func (e *ForeignError) Error() string {
	if e.Has.LedgerID == e.Want.LedgerID {
		return fmt.Sprintf("%s/%s records the origin of ledger %s as %.200q, but the configured origin is %.200q; configure the recorded origin",
			e.Store, objstore.LedgerName, e.Has.LedgerID, e.Has.Origin, e.Want.Origin)
	}
	return fmt.Sprintf("%s is the archive of ledger %.64s according to %s, and not of ledger %.64s; if that is the ledger you want, "+
		"restore it into empty data directories (--restore-from), and otherwise use another bucket or prefix",
		e.Store, e.Has.LedgerID, objstore.LedgerName, e.Want.LedgerID)
}

// ConflictError means that the published tree and the local tree have diverged, so neither extends
// the other. Nothing was changed.
type ConflictError struct {
	Store  string
	Object string // the conflicting published object
	Size   uint64 // tree size
	// Published and Own are the roots at Size. Own is zero if the local ledger has fewer entries.
	// Published is zero if the conflict was found before the roots were compared.
	Published, Own merkle.Hash
}

func (e *ConflictError) Error() string {
	root := func(h merkle.Hash) string {
		if h == (merkle.Hash{}) {
			return ""
		}
		return fmt.Sprintf(" (root %s)", h)
	}
	return fmt.Sprintf("%s/%s: the published first %d entries%s differ from this ledger's%s: the two have "+
		"diverged, which happens if members of the old cluster keep running after a restore or a failover; "+
		"run scribe doctor, or see docs/operations/ownership.md",
		e.Store, e.Object, e.Size, root(e.Published), root(e.Own))
}

// OwnerError means that the archive belongs to another cluster of the same ledger. That cluster was
// restored from the archive, or was the first to publish. Nothing was changed.
type OwnerError struct {
	Store string
	Owner Owner
	Own   string // the calling cluster
}

func (e *OwnerError) Error() string {
	return fmt.Sprintf("the archive %s belongs to cluster %.64s (since version %d), not to this cluster (%.64s), so "+
		"tiering has stopped; give this cluster a store of its own, or, if it should own this one, run scribe store take "+
		"(docs/operations/ownership.md)", e.Store, e.Owner.Cluster, e.Owner.Since, cmp.Or(e.Own, "without a name"))
}

// corruptError returns the error for a corrupt or missing object. The reason should include a
// remedy.
func corruptError(s objstore.Store, name, format string, args ...any) error {
	return &vfs.CorruptError{File: s.Name() + "/" + name, Reason: fmt.Sprintf(format, args...)}
}

// storeError wraps a store error with the operation that failed.
func storeError(s objstore.Store, op string, err error) error {
	return fmt.Errorf("archive %s: %s: %w", s.Name(), op, err)
}
