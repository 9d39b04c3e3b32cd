package tier

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/vfs"
)

// Several clusters can share a ledger: a cluster that is restored from the archive, or a copy of
// the members' disks, may run beside the original. The store's owner record (Host.Ownership)
// decides which of them may change the store. The owner then names itself in `latest`, whose
// conditional writes keep any other cluster from publishing, including one with an older version.
//
// Every node reads both before each round, publication, sweep page and requested eviction. A node
// is fenced if another cluster owns the archive or the published entries are not a prefix of its
// ledger. A fenced node does not upload, publish, sweep or evict. It still serves reads and writes,
// and keeps checking in case ownership is returned.

// errNotTakenOver is returned on a restored cluster's members until their leader has taken over the
// archive.
var errNotTakenOver = errors.New("this cluster was restored or recovered, and its leader has not taken the archive over yet")

// isForeign reports whether err means that the archive belongs to another ledger or cluster, or has
// a different history.
func isForeign(err error) bool {
	return errors.As(err, new(*archive.ForeignError)) || errors.As(err, new(*archive.OwnerError)) ||
		errors.As(err, new(*archive.ConflictError)) || errors.As(err, new(*ownership.Error))
}

// An ownerChecker decides whether this cluster may change the archive. Its methods may run
// concurrently.
type ownerChecker struct {
	*env
	// fence stops all jobs, because a task of the given job has found that the archive is foreign. The
	// caller must hold mu.
	fence func(job, error)

	// checkedLatest is the newest publication verified to be a prefix of this ledger. The value that it
	// points to is immutable.
	checkedLatest atomic.Pointer[archive.Latest]
	// intactLatest is the newest publication whose pointer was suspected, and is not corrupt. The value
	// that it points to is immutable.
	intactLatest atomic.Pointer[archive.Latest]
}

// claimStore makes an empty store this ledger's archive. It fails if the store is the archive of
// another ledger, cluster or history.
func (j *ownerChecker) claimStore(ctx context.Context) error {
	if err := archive.Claim(ctx, j.opts.Store, j.archiveIdentity()); err != nil {
		return err
	}
	if j.opts.Claimed != nil {
		j.opts.Claimed()
	}
	_, err := j.check(ctx)
	if vfs.IsCorrupt(err) { // the next publication reports it
		return nil
	}
	return err
}

// readLatest reads `latest`, which must be this ledger's. The zero Latest means that nothing is
// published.
func (j *ownerChecker) readLatest(ctx context.Context) (archive.Latest, error) {
	now, err := archive.ReadLatest(ctx, j.opts.Store)
	if errors.Is(err, archive.ErrNothingPublished) {
		return archive.Latest{}, nil
	}
	if own := j.archiveIdentity(); err == nil && now.LedgerID != own.LedgerID {
		return now, &archive.ForeignError{Store: j.opts.Store.Name(), Has: archive.Identity{LedgerID: now.LedgerID}, Want: own}
	}
	return now, err
}

// check returns the result of readLatest after checking two things: no other cluster owns the
// archive, and the published entries are a prefix of this ledger. If a check fails, it returns an
// error for which isForeign reports true, or errNotTakenOver. The owner's leader first repairs a
// corrupt `latest`.
func (j *ownerChecker) check(ctx context.Context) (archive.Latest, error) {
	if owner := j.host.Ownership; owner != nil {
		if err := owner.Check(ctx); err != nil {
			return archive.Latest{}, err
		}
	}

	now, err := j.checkLatest(ctx)
	if !mayBeCorruptLatest(err) || !j.isLeader() {
		return now, err
	}
	wasCorrupt, repairErr := j.repairLatest(ctx, now)
	if !wasCorrupt || repairErr != nil {
		return now, cmp.Or(repairErr, err)
	}
	return j.checkLatest(ctx)
}

// checkLatest is the part of check that concerns `latest`. With an error, it returns what it has read.
func (j *ownerChecker) checkLatest(ctx context.Context) (archive.Latest, error) {
	now, err := j.readLatest(ctx)
	if err != nil || now.Version == 0 { // Version 0 means that nothing is published.
		return now, err
	}
	if !now.Owner.Allows(j.host.ClusterID) {
		now, err = j.takeOver(ctx, now)
		if err != nil {
			return now, err
		}
	}
	if seen := j.checkedLatest.Load(); seen != nil && *seen == now {
		return now, nil
	}
	known, err := j.checkExtends(now.Manifest, now.TreeSize, now.Root)
	if err == nil && known {
		j.checkedLatest.Store(&now)
	}
	return now, err
}

// checkExtends returns an *archive.ConflictError unless the published entries are a prefix of this
// ledger. known is false on a follower that has too few entries to decide. A leader has every
// committed entry, so published entries beyond its own come from a different history. A deposed
// leader may report a false conflict until it learns of the new term. The caller must not hold mu.
func (j *ownerChecker) checkExtends(manifest string, size uint64, root merkle.Hash) (known bool, err error) {
	isLeader := j.isLeader() // read first, since a follower may catch up while the root is computed
	own, err := j.host.Ledger().RootAt(size)
	switch {
	case errors.Is(err, merkle.ErrRange) && !isLeader:
		return false, nil
	case err == nil && own == root:
		return true, nil
	case err != nil && !errors.Is(err, merkle.ErrRange):
		return false, fmt.Errorf("compute the root of %d entries: %w", size, err)
	}
	return true, &archive.ConflictError{Store: j.opts.Store.Name(), Object: manifest, Size: size, Published: root, Own: own}
}

// takeOver names this cluster in `latest`, once it owns the store. Only the leader of a restored or
// recovered cluster is allowed to do so. `latest` must still be the publication that the cluster
// started from (Host.MayTakeOver). A takeover changes `latest`, so it can happen only once.
func (j *ownerChecker) takeOver(ctx context.Context, now archive.Latest) (archive.Latest, error) {
	own := j.host.ClusterID
	if j.host.MayTakeOver(&now) {
		if !j.isLeader() {
			return now, errNotTakenOver
		}
		// A partitioned region may have published more entries than this cluster has. That region
		// must still lose ownership, or it would sweep objects that this cluster reads.
		known, err := j.checkExtends(now.Manifest, now.TreeSize, now.Root)
		if !known || (err != nil && !j.host.FailedOver) {
			return now, cmp.Or(err, errNotTakenOver)
		}
		taken, err := archive.TakeOver(ctx, j.opts.Store, func(now archive.Latest) string {
			if j.host.MayTakeOver(&now) {
				return own
			}
			return ""
		})
		if err != nil {
			return now, err
		}
		now = taken
	}
	if !now.Owner.Allows(own) {
		return now, &archive.OwnerError{Store: j.opts.Store.Name(), Owner: now.Owner, Own: own}
	}
	return now, nil
}

// ownerCheckTimeout limits checkRetrying.
const ownerCheckTimeout = 15 * time.Second

// checkRetrying is like check but retries.
func (j *ownerChecker) checkRetrying(ctx context.Context) (now archive.Latest, err error) {
	if !j.host.Manual { // in manual mode the clock does not advance
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, ownerCheckTimeout)
		defer cancel()
	}
	err = j.retry.Do(ctx, func(ctx context.Context) (err error) {
		now, err = j.check(ctx)
		return err
	})
	return now, err
}

// recordCheck records the result of an ownership check, and fences this node if its cluster does not
// own the archive. It reports whether the caller may proceed.
func (j *ownerChecker) recordCheck(isStopping bool, err error) bool {
	if isStopping || !j.access.usable {
		return false
	}
	if isForeign(err) {
		j.fence(jobCheckOwner, err)
		return false
	}
	j.recordResult(jobCheckOwner, err)
	return true
}
