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

// A check is the I/O around one decision: it gathers the facts and carries out the verdict.
type check struct {
	keeper *Keeper
	record Record // as it was read
	facts  facts

	readErr, historyErr, contentsErr error // the causes behind the facts, for error messages
}

// checkRecord is the action that applies decide to the result of Read. It returns the record that
// the store then holds, and an error unless this member may change the store.
func (k *Keeper) checkRecord(ctx context.Context, r Record, readErr error) (Record, error) {
	k.watch.timeLease(&r)

	c := check{keeper: k, record: r, readErr: readErr, facts: k.gatherFacts(&r, readErr)}
	for {
		switch v := decide(c.facts); v {
		case needRival:
			c.observeRival()
		case needHistory:
			c.compareHistory()
		case needContents:
			c.examineContents(ctx)
		default:
			return c.carryOut(ctx, v)
		}
	}
}

// gatherFacts returns the facts that cost no I/O.
func (k *Keeper) gatherFacts(r *Record, readErr error) facts {
	f := facts{
		// The role is read before the history, because a follower may catch up and be elected.
		role:             k.host.Role(),
		hasHeldStore:     k.held.Cluster != "",
		isOtherUse:       k.isOtherUse(r),
		isOtherLedger:    r.Ledger != k.host.LedgerID,
		isBackup:         r.Kind == Backup,
		isSameCluster:    r.Cluster == k.host.ClusterID,
		isSessionKnown:   k.host.Sessions.Has(r.Session),
		isRenewalDue:     k.isRenewalDue(k.State()),
		isMarkUnreadable: k.watch.loadErr != nil,
		isReader:         k.watch.IsReader,
	}
	if errors.Is(readErr, ErrNoRecord) {
		f.record = recordMissing
	} else if readErr != nil {
		f.record = recordCorrupt
	}
	if !k.awaitingSessionSince.IsZero() {
		f.sessionWait = k.host.Now().Sub(k.awaitingSessionSince)
	}
	return f
}

// isOtherUse reports whether r belongs to another kind of store. A backup location can become an
// archive, because a restored ledger can continue in its backup after Take.
func (k *Keeper) isOtherUse(r *Record) bool {
	isBackupAsArchive := r.Kind == Backup && k.opts.Kind == Archive
	return r.Kind != k.opts.Kind && !isBackupAsArchive
}

// observeRival sets facts.rival. If the rival has renewed the record since the last observation,
// this data directory becomes a reader.
func (c *check) observeRival() {
	host, watch, r := c.keeper.host, &c.keeper.watch, &c.record
	watch.observeRival(r)
	c.facts.isReader = watch.IsReader
	c.facts.rival = &rival{
		isVoid:              host.IsVoid(r.Cluster),
		tookOverFromUs:      r.Previous == host.ClusterID,
		isReplacedByUs:      host.HasReplaced(r.Cluster),
		hasUsAsMember:       r.Members == nil || slices.Contains(r.Members, host.Instance),
		isSessionInMark:     watch.Session == r.Session && watch.Place == host.Place,
		isAtSamePlace:       host.isAt(cmp.Or(watch.Place, r.Place)),
		isLeaseExpired:      watch.isLeaseExpired(),
		wasLeaseInterrupted: watch.hasFailed && r.lease() > 0,
	}
}

// compareHistory sets facts.history.
func (c *check) compareHistory() {
	if c.record.Size == 0 {
		c.facts.history = historyContained
		return
	}
	root, err := c.keeper.host.RootAt(c.record.Size)
	switch {
	case errors.Is(err, merkle.ErrRange):
		c.facts.history = historyShorter
	case err != nil:
		c.facts.history, c.historyErr = historyUnreadable, err
	case root.String() == c.record.Root:
		c.facts.history = historyContained
	default:
		c.facts.history = historyDiverged
	}
}

// examineContents sets facts.contents.
func (c *check) examineContents(ctx context.Context) {
	hasFormer, err := c.keeper.opts.Admit(ctx)
	c.contentsErr = err
	switch {
	case err == nil && hasFormer:
		c.facts.contents = contentsInherited
	case err == nil:
		c.facts.contents = contentsOurs
	case errors.Is(err, ErrUnprepared):
		c.facts.contents = contentsUnprepared
	case errors.As(err, new(LockedError)):
		c.facts.contents = contentsLocked
	case c.keeper.opts.Kind == Keys && !errors.As(err, new(*Error)):
		c.facts.contents = contentsBadKeyring
	default:
		c.facts.contents = contentsRejected
	}
}

// carryOut acts on a final verdict. It returns the record that the store then holds, and an error
// unless this member may change the store.
func (c *check) carryOut(ctx context.Context, v verdict) (Record, error) {
	k, r := c.keeper, c.record
	switch v {
	case permit:
		return r, nil
	case renewLease:
		return k.write(ctx, r, r)
	case repairRecord:
		return k.write(ctx, r, k.held)
	case resume:
		next := r // r must not get the session unless the write succeeds
		next.Session = k.host.Session
		return k.write(ctx, r, next)
	case takeOver, takeOverAndKeep:
		return c.writeTakeover(ctx, v == takeOverAndKeep)
	case wait:
		return r, k.waitingError()
	case awaitSession:
		if k.awaitingSessionSince.IsZero() {
			k.awaitingSessionSince = k.host.Now()
		}
		return r, k.waitingError()
	case restartLease:
		return r, c.restartRivalLease(ctx)
	case reportOutage:
		return r, storeError{c.contentsErr}
	}
	return r, c.explainRejection(ctx, v)
}

// writeTakeover names this cluster in the record.
func (c *check) writeTakeover(ctx context.Context, keepsFormer bool) (Record, error) {
	k := c.keeper
	now, err := k.write(ctx, c.record, k.takenFrom(&c.record, keepsFormer))
	if err == nil && c.facts.record == recordValid {
		k.host.Logger.Warn("took over a store", "kind", k.opts.Kind, "store", k.StoreName(),
			"previous", c.record.Cluster, "keeps_former_objects", now.KeepsFormer)
	}
	return now, err
}

// restartRivalLease forgets how long the record has been unchanged, provided that the store accepts
// writes again. It tests that with a write whose condition fails. It always returns an error.
func (c *check) restartRivalLease(ctx context.Context) error {
	k := c.keeper
	_, err := Write(ctx, k.opts.Store, c.record.withWrongTag(), c.record)
	if err != nil && !errors.Is(err, objstore.ErrChanged) {
		return err
	}
	k.watch.unchanged, k.watch.rival = Record{}, Record{}
	return k.waitingError()
}

// explainRejection returns the error for a verdict that rejects this member.
func (c *check) explainRejection(ctx context.Context, v verdict) error {
	k, r := c.keeper, &c.record
	switch v {
	case rejectCorruptRecord:
		return &Error{Message: c.readErr.Error()}
	case rejectOtherUse:
		return k.otherUseError(r)
	case rejectOtherLedger:
		// Another ledger's archive cannot be taken, so prefer its own error, which offers a
		// restore.
		c.examineContents(ctx)
		if k.opts.Kind == Archive && !c.facts.contents.isAdmitting() {
			return c.contentsErr
		}
		return k.rejectedError(r, "which has another ledger")
	case rejectBackup:
		return &Error{Message: fmt.Sprintf("the archive %s is the backup location of cluster %.64s, "+
			"so this cluster only reads it; %s", k.StoreName(), r.Cluster, TakeAdvice)}
	case rejectUnreadableMark:
		return &Error{Message: fmt.Sprintf("this node only reads the %s %s until it can read the "+
			"file %s in its data directory: %v",
			k.opts.Kind.Noun(), k.StoreName(), k.watch.file, k.watch.loadErr)}
	case rejectTakenFromUs:
		return k.rejectedError(r, "which took it over from this cluster")
	case rejectReader:
		return k.rejectedError(r, "which has been running beside this one")
	case rejectMissingEntries:
		return k.rejectedError(r, "which has entries that this one lacks")
	case rejectUnreadableHistory:
		return c.historyErr
	case rejectContents:
		return c.contentsErr
	}
	panic("ownership: unhandled verdict " + v)
}
