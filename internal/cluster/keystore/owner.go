package keystore

import (
	"context"
	"errors"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/stepwise"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/ownership"
)

const (
	ownerPollInterval = 50 * time.Millisecond
	ownerTimeout      = 10 * time.Second
)

// awaitOwnerRecord waits until the key store has an owner, whichever it is. If keys came first, the
// leader would take them for those of another cluster, and could erase none.
func (h *Host) awaitOwnerRecord(ctx context.Context) error {
	if h.Owner == nil {
		return nil
	}

	for waited := time.Duration(0); waited <= ownerTimeout; waited += ownerPollInterval {
		err := h.Owner.Check(ctx)
		if h.Owner.State().Record.Cluster != "" {
			return nil
		}
		if err != nil && !ownership.IsWaiting(err) {
			return err
		}

		if stepwise.Sleep(ctx, ownerPollInterval) != nil {
			break
		}
	}
	return errors.New("the leader has not become the owner of the key store; " + sameSettings)
}

// checkKeyWrite implements subject.Options.CheckWrite.
func (h *Host) checkKeyWrite(ctx context.Context) error {
	if h.Owner == nil {
		return nil
	}
	if last := h.Owner.State(); last.Err == nil && last.Record.Cluster == "" {
		// A new leader must write the record first, or it would take this key for a former owner's.
		return ownership.Await(ctx, h.Owner.Check)
	}
	return ownership.Await(ctx, h.Owner.CheckRecent)
}

// checkKeyDestroy implements subject.Options.CheckDestroy.
func (h *Host) checkKeyDestroy(ctx context.Context) error {
	if h.Owner == nil {
		return nil
	}
	return ownership.Await(ctx, h.Owner.CheckDelete)
}

// keyStoreOwner implements subject.Owner.
type keyStoreOwner struct {
	host   *Host
	keeper *ownership.Keeper
}

func (o keyStoreOwner) Check(ctx context.Context) error { return ownership.Await(ctx, o.keeper.Check) }

func (o keyStoreOwner) Refresh(ctx context.Context) { _ = o.keeper.CheckRecent(ctx) } // KeptUntil has the result

func (o keyStoreOwner) IsRejection(err error) bool {
	rejected, ok := errors.AsType[*ownership.Error](err)
	return ok && !rejected.IsWaiting
}

func (o keyStoreOwner) KeptUntil(written time.Time) (time.Time, error) {
	for { // A failed check has no record, so the time and the error must be those of one check.
		state := o.keeper.State()
		if until := o.keeper.KeptUntil(written); state == o.keeper.State() {
			return until, state.Err
		}
	}
}

// Deadline ends a series of takeovers. The former owner of any later takeover knows the erasure.
func (o keyStoreOwner) Deadline(key erasure.KeyID) (time.Time, error) {
	erasedAt, err := o.host.Ledger().ErasedAt(key)
	return erasedAt.Add(ownership.FormerRetention), err
}

func (o keyStoreOwner) Now() time.Time { return o.host.Now() }

func (o keyStoreOwner) Successor() string {
	if o.host.LedgerID == o.host.ClusterID {
		return ""
	}
	return o.host.ClusterID
}

// ownsKeyStore reports whether this cluster owned its key store at the last check.
func (h *Host) ownsKeyStore() bool { return h.Owner == nil || h.Owner.State().Err == nil }

// ownerWarning reports a key store that this cluster cannot change.
func (h *Host) ownerWarning() condition.Report {
	if h.Owner != nil {
		if rejected, ok := errors.AsType[*ownership.Error](h.Owner.State().Err); ok && rejected.IsProblem() {
			return condition.Report{Code: condition.KeyStoreUnavailable, Message: rejected.Message}
		}
	}
	return condition.Report{}
}
