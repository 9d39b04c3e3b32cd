package ownership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// decide applies the rules of docs/reference/format/owner.md to the result of Read. It returns the
// record that the store then holds, and an error unless this member may change the store.
func (k *Keeper) decide(ctx context.Context, r Record, readErr error) (Record, error) {
	role := k.host.Role()
	switch {
	case errors.Is(readErr, ErrNoRecord):
		return k.create(ctx, r, role)
	case readErr != nil && role == Leading && k.held.Cluster != "":
		return k.write(ctx, r, k.held)
	case readErr != nil:
		return r, &Error{Message: readErr.Error()}
	case k.checkUse(&r) != nil:
		return r, k.checkUse(&r)
	case r.Ledger != k.host.LedgerID:
		if _, err := k.opts.Admit(ctx); k.opts.Kind == Archive && err != nil && !errors.Is(err, ErrUnprepared) {
			return r, err // it offers a restore, since another ledger's archive cannot be taken
		}
		return r, k.rejectedError(&r, "which has another ledger")
	case r.Kind == Backup:
		return r, &Error{Message: fmt.Sprintf("the archive %s is the backup location of cluster %.64s, so this cluster only reads it; %s",
			k.StoreName(), r.Cluster, TakeAdvice)}
	case k.isOwn(&r) && k.isRenewalDue(k.State()):
		return k.write(ctx, r, r)
	case k.isOwn(&r):
		return r, nil
	case role == Isolated:
		return r, k.waitingError()
	}
	return k.contest(ctx, r, role)
}

// checkUse returns an error if the store has another use. A restored ledger can continue in its backup,
// after Take.
func (k *Keeper) checkUse(r *Record) error {
	if r.Kind == k.opts.Kind || (r.Kind == Backup && k.opts.Kind == Archive) {
		return nil
	}
	return &Error{Message: fmt.Sprintf("%s is the %s of cluster %.64s; configure another location for the %s",
		k.StoreName(), r.Kind.Noun(), r.Cluster, k.opts.Kind.Noun())}
}

// isOwn reports whether a running member of this cluster holds the record.
func (k *Keeper) isOwn(r *Record) bool {
	return r.Kind == k.opts.Kind && r.Cluster == k.host.ClusterID && k.host.Sessions.Has(r.Session)
}

// checkPosition returns an error unless this ledger contains everything that the record's writer
// had. A copy lacks what its original wrote after the copy was made.
func (k *Keeper) checkPosition(r *Record) error {
	if r.Size == 0 {
		return nil
	}
	isLeading := k.host.Role() == Leading // read first, since a follower may catch up meanwhile
	root, err := k.host.RootAt(r.Size)
	switch isShort := errors.Is(err, merkle.ErrRange); {
	case err == nil && root.String() == r.Root:
		return nil
	case isShort && !isLeading:
		return k.waitingError()
	case err != nil && !isShort:
		return err
	}
	return k.rejectedError(r, "which has entries that this one lacks")
}

// create gives a store without a record its owner. Until the leader has done so, the other members
// may use the store on the same terms.
func (k *Keeper) create(ctx context.Context, none Record, role Role) (Record, error) {
	hasFormer, err := k.opts.Admit(ctx)
	switch {
	case errors.Is(err, ErrUnprepared):
		return none, nil
	case err != nil && k.held.Cluster != "" && k.opts.Kind == Keys && !errors.As(err, new(*Error)): // as if its folder is gone
		return none, storeError{err}
	case err != nil:
		return none, err
	case role != Leading && hasFormer:
		return none, k.waitingError()
	case role != Leading:
		return none, nil
	case k.held.Cluster != "": // the record was deleted
		return k.write(ctx, none, k.held)
	}
	return k.write(ctx, none, k.takenFrom(&none, hasFormer))
}

// contest handles a record of this ledger with an unknown session. Its writer is another cluster, a
// copy of this one, or this one before all its members stopped.
func (k *Keeper) contest(ctx context.Context, r Record, role Role) (Record, error) {
	if k.watch.loadErr != nil { // the file may make this member a reader
		return r, &Error{Message: fmt.Sprintf("this node only reads the %s %s until it can read the file %s in its data directory: %v",
			k.opts.Kind.Noun(), k.StoreName(), k.watch.file, k.watch.loadErr)}
	}
	isCopy := r.Cluster == k.host.ClusterID
	if isCopy && role == Following && !k.watch.IsReader {
		// A member that has just started or joined may not have received its cluster's session yet.
		if k.contestedAt.IsZero() {
			k.contestedAt = k.host.Now()
		}
		if k.host.Now().Sub(k.contestedAt) < 2*MinPeriod {
			return r, k.waitingError()
		}
	}
	isVoid, hasReplaced := k.host.IsVoid(r.Cluster), k.host.HasReplaced(r.Cluster)
	// A member that ran beside the owner is no copy, so its failover is real unless it was removed.
	// After a restart, only its directory remembers that, and so would an exact image.
	ranBeside := k.host.Sessions.Has(r.Session)
	isSuccessor := hasReplaced && (r.Members == nil || slices.Contains(r.Members, k.host.Instance)) &&
		(ranBeside || (k.watch.Session == r.Session && k.watch.Place == k.host.Place))
	isExpired := k.watch.observe(&r)
	switch {
	case isVoid:
	case !isCopy && r.Previous == k.host.ClusterID:
		return r, k.rejectedError(&r, "which took it over from this cluster")
	case isSuccessor:
	case k.watch.IsReader && !(hasReplaced && isExpired):
		return r, k.rejectedError(&r, "which has been running beside this one")
	case isCopy:
		if err := k.checkPosition(&r); err != nil {
			return r, err
		}
	}
	if _, err := k.opts.Admit(ctx); err != nil && !errors.Is(err, ErrUnprepared) {
		return r, err
	}
	if role != Leading || (!isExpired && !isSuccessor && !isVoid) {
		return r, k.waitingError()
	}
	if k.watch.hasFailed && !isSuccessor && !isVoid && r.lease() > 0 { // the lease starts again once the store accepts writes
		if _, err := Write(ctx, k.opts.Store, r.withWrongTag(), r); !errors.Is(err, objstore.ErrChanged) && err != nil {
			return r, err
		}
		k.watch.last = Record{}
		return r, k.waitingError()
	}
	if isCopy && k.host.isAt(cmp.Or(k.watch.Place, r.Place)) { // a restart or a reboot
		next := r // r must not get the session unless the write succeeds
		next.Session = k.host.Session
		return k.write(ctx, r, next)
	}
	now, err := k.write(ctx, r, k.takenFrom(&r, !isSuccessor || !ranBeside))
	if err == nil {
		k.host.Logger.Warn("took over a store", "kind", k.opts.Kind, "store", k.StoreName(), "previous", r.Cluster,
			"keeps_former_objects", now.KeepsFormer)
	}
	return now, err
}

// takenFrom returns the record with which this cluster succeeds the owner in r. If keepsFormer is
// not set, only the objects that r already keeps are kept.
func (k *Keeper) takenFrom(r *Record, keepsFormer bool) Record {
	next := Record{Session: k.host.Session, Previous: r.Cluster, KeepsFormer: keepsFormer || r.KeepsFormer}
	if !keepsFormer {
		next.Since = r.Since
	}
	return next
}
