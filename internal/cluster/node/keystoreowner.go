package node

import (
	"context"
	"errors"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/ownership"
)

// checkKeyWrite implements subject.Options.CheckWrite.
func (s *storeOwners) checkKeyWrite(ctx context.Context) error {
	if s.keys == nil {
		return nil
	}
	if last := s.keys.State(); last.Err == nil && last.Record.Cluster == "" {
		// A new leader must write the record first, or it would take this key for a former owner's.
		return ownership.Await(ctx, s.keys.Check)
	}
	return ownership.Await(ctx, s.keys.CheckRecent)
}

// checkKeyDestroy implements subject.Options.CheckDestroy.
func (s *storeOwners) checkKeyDestroy(ctx context.Context) error {
	if s.keys == nil {
		return nil
	}
	return ownership.Await(ctx, s.keys.CheckDelete)
}

// keyStoreOwner implements subject.Owner.
type keyStoreOwner struct {
	n      *Node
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
	erasedAt, err := o.n.ledger.ErasedAt(key)
	return erasedAt.Add(ownership.FormerRetention), err
}

func (o keyStoreOwner) Now() time.Time { return o.n.opts.Now() }

func (o keyStoreOwner) Successor() string {
	if o.n.LedgerID() == o.n.ClusterID() {
		return ""
	}
	return o.n.ClusterID()
}

// ownsKeyStore reports whether this cluster owned its key store at the last check.
func (s *storeOwners) ownsKeyStore() bool { return s.keys == nil || s.keys.State().Err == nil }
