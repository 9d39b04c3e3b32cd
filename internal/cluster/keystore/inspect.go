package keystore

import (
	"context"
	"errors"

	"github.com/scribe-ledger/scribe/internal/cluster/checklist"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// An Inspection is the key store of a node that starts for the first time after a restore or a recovery.
type Inspection struct {
	Store    objstore.Store
	LedgerID string
	// Archives are the stores in which the lost cluster may have recorded an outage of the key store.
	Archives []objstore.Store
	// IsInDataDir indicates that the store may have been copied together with the data directory.
	IsInDataDir bool
	// HasStagedKeys indicates that the restore has brought keys, whose age it has recorded itself.
	HasStagedKeys bool
}

// Inspect returns whether the ledger's erasures have reached a key store. It changes nothing, and needs no
// master key. With an error, it returns checklist.KeysUnknown.
func Inspect(ctx context.Context, in Inspection) (checklist.KeyAge, error) {
	owner, err := ownership.Read(ctx, in.Store)
	if err != nil && !errors.Is(err, ownership.ErrNoRecord) {
		return checklist.KeysUnknown, err
	}

	isLedgersStore := owner.Kind == ownership.Keys && owner.Ledger == in.LedgerID
	if isLedgersStore && owner.WithholdsValues {
		return checklist.KeysOld, nil
	}

	for _, archive := range in.Archives {
		missesErasures, err := ownership.MissesErasures(ctx, archive, in.LedgerID)
		if err != nil || missesErasures {
			return checklist.KeysUnknown, err
		}
	}

	// The record alone proves nothing, because a running owner writes it into an emptied store too.
	hasKeyring, err := subject.HasKeyring(ctx, in.Store)
	switch {
	case err != nil:
		return checklist.KeysUnknown, err
	case hasKeyring && isLedgersStore && !in.IsInDataDir:
		return checklist.KeysCurrent, nil
	case !hasKeyring && in.HasStagedKeys:
		// The store will have only the keys that the restore has brought.
		return checklist.KeysCurrent, nil
	}
	return checklist.KeysUnknown, nil
}
