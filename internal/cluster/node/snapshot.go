package node

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/catchup"
	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

// A snapshot takes this path through the node:
//
//	Ready.Offer → copier.SetGoal → fetcher → copier.Staged → core.Restore → Ready.Install
//	    → apply loop: snapshotInstaller.install
//	    → log writer: resetLog, then the Ready's entries → Persisted
//
// The raft loop handles Ready.Install before Ready.Offer. The apply loop first applies the entries
// that were queued before the snapshot. The log writer waits for the apply loop, because the log
// may be reset only once the snapshot's state is durable.

// stuckTimeout is how long a node that cannot apply a committed entry waits before it fetches
// another member's state. The missing object may reappear or be repaired in that time.
const stuckTimeout = time.Minute

// snapshotInstaller installs the snapshots that the copier has fetched, and decides which snapshots
// are useful. It has no state of its own.
type snapshotInstaller struct {
	opts        *Options
	log         *wal.Log
	ledger      *ledger.Ledger
	applied     *appliedPosition
	rebuilding  *atomic.Bool
	steps       *stepCounters
	copier      *catchup.Copier
	descriptors *descriptorMonitor
	identity    *datadir.Dir
	rebuilder   *rebuilder
	fail        func(error)
}

// install replaces the node's state with the staged snapshot. It runs on the apply loop, or on the
// fetcher during a rebuild.
func (si *snapshotInstaller) install(snap raft.Snapshot) error {
	si.steps.installing.Store(true)
	defer si.steps.installing.Store(false)
	if err := si.descriptors.retry(func() error { return si.markDirectory(snap) }); vfs.IsNoSpace(err) {
		return fmt.Errorf("%w: %w", ledger.ErrNoSpace, err)
	} else if err != nil {
		return err
	}
	return si.copier.Install(snap)
}

// markDirectory marks the directory for the feature level and the access keys of the staged
// snapshot.
func (si *snapshotInstaller) markDirectory(snap raft.Snapshot) error {
	if err := si.identity.MarkLevel(snap.Members.Level); err != nil || !si.copier.StagedProtected() {
		return err
	}
	return si.identity.MarkKeys()
}

// minUsefulIndex returns the lowest snapshot index that is useful to this node.
func (si *snapshotInstaller) minUsefulIndex() uint64 {
	if si.rebuilding.Load() {
		return max(si.log.FirstIndex()-1, si.rebuilder.minIndex.Load())
	}
	return si.applied.index.Load() + 1
}

// isStuck reports whether the apply loop has been blocked by an unreadable segment for at least
// stuckTimeout.
func (si *snapshotInstaller) isStuck() bool {
	since, corruption := si.ledger.ApplyStuck()
	return corruption != nil && si.opts.Now().Sub(since) >= stuckTimeout
}

// failIfStuckBefore fails the node if it is stuck at an entry that snap covers. The node has just
// fetched and verified snap. The core has no use for the snapshot, because the log already has all
// entries up to its index, but the next start rebuilds from it. Failing is safe only because
// another member has this state. If all members are stuck at the same entry, no member fails this
// way.
func (si *snapshotInstaller) failIfStuckBefore(snap raft.Snapshot) {
	_, corruption := si.ledger.ApplyStuck()
	if !si.isStuck() || snap.Index <= si.applied.index.Load() {
		return
	}
	var corrupt *vfs.CorruptError
	if cold := (*ledger.ColdError)(nil); !errors.As(corruption, &corrupt) && errors.As(corruption, &cold) {
		// The store rejects the read, so treat the object as corrupt.
		corrupt = &vfs.CorruptError{File: cold.Object, Reason: cold.Err.Error()}
	}
	si.rebuilder.minIndex.Store(snap.Index) // another member's state may be just as far behind
	si.fail(&vfs.CorruptError{File: corrupt.File, Offset: corrupt.Offset,
		Reason: fmt.Sprintf("a committed write cannot be applied without this file, and another member's state includes that write: %s", corrupt.Reason)})
}
