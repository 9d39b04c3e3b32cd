package tier

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/vfs"
)

// An archive belongs to one cluster, which `latest` names. Several clusters may have the same ledger: when one is restored
// from the archive while the other lives on, the restored one takes the archive over.
//
// So every node reads `latest` before each round, each publication, each page of a sweep and each requested eviction. A node
// is fenced when another cluster owns the archive, or when the published entries are not the first entries of its own ledger.
// A fenced node uploads, publishes, sweeps and evicts nothing, because the owner merges and deletes objects as it sees fit.
// It serves reads and writes as before, and goes on checking, since the archive may be given back.

// errNotTakenOver is the error of a restored cluster's members until their leader has taken the archive over.
var errNotTakenOver = errors.New("this cluster goes on with what is published, and its leader has not taken the archive over yet")

// isForeign says whether an error means that the archive is another ledger's, another cluster's, or has another history.
func isForeign(err error) bool {
	return errors.As(err, new(*archive.ForeignError)) || errors.As(err, new(*archive.OwnerError)) ||
		errors.As(err, new(*archive.ConflictError))
}

// archiveIdentity is the ledger whose archive the store must be.
func (t *Daemon) archiveIdentity() archive.Identity {
	return archive.Identity{LedgerID: t.host.LedgerID, Origin: t.host.Ledger().Origin()}
}

// claim makes an empty store this ledger's archive. It fails when the store is the archive of another ledger, cluster or
// history.
func (t *Daemon) claim(ctx context.Context) error {
	if err := archive.Claim(ctx, t.opts.Store, t.archiveIdentity()); err != nil {
		return err
	}
	if t.opts.Claimed != nil {
		t.opts.Claimed()
	}
	_, err := t.checkOwner(ctx)
	if vfs.IsCorrupt(err) { // the next publication reports it
		return nil
	}
	return err
}

// checkOwner reads `latest` and checks that the archive belongs to this cluster, or to none, and that this ledger begins with
// the published entries. Errors: *archive.ForeignError, *archive.OwnerError, *archive.ConflictError, errNotTakenOver. The
// zero Latest means that nothing is published.
func (t *Daemon) checkOwner(ctx context.Context) (archive.Latest, error) {
	now, err := archive.ReadLatest(ctx, t.opts.Store)
	if errors.Is(err, archive.ErrNothingPublished) {
		return archive.Latest{}, nil
	}
	if own := t.archiveIdentity(); err == nil && now.LedgerID != own.LedgerID {
		return now, &archive.ForeignError{Store: t.opts.Store.Name(), Has: archive.Identity{LedgerID: now.LedgerID}, Want: own}
	}
	if err == nil && !now.Owner.Lets(t.host.ClusterID) {
		now, err = t.takeOver(ctx, now)
	}
	if err != nil {
		return archive.Latest{}, err
	}
	if seen := t.checkedLatest.Load(); seen != nil && *seen == now {
		return now, nil
	}
	known, err := t.extends(now.Manifest, now.TreeSize, now.Root)
	if err == nil && known {
		t.checkedLatest.Store(&now)
	}
	return now, err
}

// extends checks that this ledger begins with the published entries: *archive.ConflictError if not. A follower that has fewer
// entries cannot tell, so known is false. A leader has every committed entry, so entries that are published beyond its own
// belong to another history. A leader that was replaced, and has not heard of that yet, may wrongly report such a conflict
// until it has.
func (t *Daemon) extends(manifest string, size uint64, root merkle.Hash) (known bool, err error) {
	leads := t.Leads() // read first: a follower may catch up while the root is computed
	own, err := t.host.Ledger().RootAt(size)
	switch {
	case errors.Is(err, merkle.ErrRange) && !leads:
		return false, nil
	case err == nil && own == root:
		return true, nil
	case err != nil && !errors.Is(err, merkle.ErrRange):
		return false, fmt.Errorf("compute the root of %d entries: %w", size, err)
	}
	return true, &archive.ConflictError{Store: t.opts.Store.Name(), Object: manifest, Size: size, Published: root, Own: own}
}

// takeOver makes this cluster the owner of an archive that another one owns. Only the leader of a restored or recovered
// cluster may do that, and only while `latest` is still the publication that the cluster came from (Host.MayTakeOver). That
// holds at most once: taking over changes `latest`. Usually the restore itself has done it before (TakeArchive).
func (t *Daemon) takeOver(ctx context.Context, now archive.Latest) (archive.Latest, error) {
	own := t.host.ClusterID
	if t.host.MayTakeOver(&now) {
		if !t.Leads() {
			return now, errNotTakenOver
		}
		// A region that is cut off may have published more. It loses the archive all the same, or it would sweep what is read here.
		known, err := t.extends(now.Manifest, now.TreeSize, now.Root)
		if !known || err != nil && !t.host.FailedOver {
			return now, cmp.Or(err, errNotTakenOver)
		}
		taken, err := archive.TakeOver(ctx, t.opts.Store, func(now archive.Latest) string {
			if t.host.MayTakeOver(&now) {
				return own
			}
			return ""
		})
		if err != nil {
			return now, err
		}
		now = taken
	}
	if !now.Owner.Lets(own) {
		return now, &archive.OwnerError{Store: t.opts.Store.Name(), Owner: now.Owner, Own: own}
	}
	return now, nil
}

// ownerCheckTimeout bounds a failing checkOwnerRetrying.
const ownerCheckTimeout = 15 * time.Second

// checkOwnerRetrying is checkOwner with retries.
func (t *Daemon) checkOwnerRetrying(ctx context.Context) (now archive.Latest, err error) {
	if !t.host.Manual { // else time stands still
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, ownerCheckTimeout)
		defer cancel()
	}
	err = t.retry.Do(ctx, func(ctx context.Context) (err error) {
		now, err = t.checkOwner(ctx)
		return err
	})
	return now, err
}
