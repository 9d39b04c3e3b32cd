package keystore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/storage/keybackup"
)

// A restored ledger can continue in its backup, which then is its archive. No backup updates the subject
// keys there any more, so no erasure would reach them. They are deleted once the key store has them and
// nothing is kept for the former owner any more.

// errStrayKeys wraps the reason why an archive still has subject keys.
var errStrayKeys = errors.New("the archive was a backup, and no erasure reaches the subject keys of that backup")

// removeBackupKeys deletes the subject keys that the archive has from its time as a backup. It reports
// whether there are none.
func (h *Host) removeBackupKeys(ctx context.Context) (isDone bool, _ error) {
	owner := h.ArchiveOwner
	if owner == nil || h.LedgerID == h.ClusterID {
		return true, nil
	}
	if state := owner.State(); state.Err != nil || state.Record.Cluster != h.ClusterID {
		return false, nil // they are the owner's concern
	}
	if !owner.KeptUntil(time.Time{}).IsZero() {
		return false, nil
	}
	archive := h.Archive
	record, err := keybackup.ReadRecord(ctx, archive)
	if err != nil || record.Format == 0 {
		return err == nil, nil // the tier daemon reports a failing store
	}
	if record.Place != "" {
		return false, fmt.Errorf("%w; delete %s, and then %s/%s", errStrayKeys, record.Place, archive.Name(), keybackup.RecordName)
	}
	if err = owner.CheckDelete(ctx); err == nil {
		err = h.deleteBackupKeys(ctx)
	}
	if err != nil {
		return false, fmt.Errorf("%w: %w", errStrayKeys, err)
	}
	return true, nil
}

func (h *Host) deleteBackupKeys(ctx context.Context) error {
	archive := h.Archive
	place, err := keybackup.Opener(nil).Store(archive, "")
	if err != nil {
		return err
	}
	stray, err := subject.OpenCopy(ctx, place)
	if err != nil {
		return err
	}
	own, err := subject.OpenCopy(ctx, h.KeyStore.Objects)
	if err != nil {
		return err
	}
	switch left, err := own.RemoveFrom(ctx, stray); {
	case err != nil:
		return err
	case left > 0:
		return fmt.Errorf("the key store lacks %d of them; run scribe subject restore %s", left, archive.Name())
	}
	return archive.Delete(ctx, keybackup.RecordName)
}
