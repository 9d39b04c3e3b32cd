package backup

import (
	"context"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/storage/keybackup"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// clearFormerPlaces removes keys from their earlier places, and drops the empty places from the
// backup's record. It returns an error while a place may hold an erased key.
func (k *keyBackup) clearFormerPlaces(ctx context.Context, warn func(string)) error {
	var errs []error
	record := k.next
	record.Former = nil
	for _, place := range k.next.Former {
		name := place
		if place == "" {
			name = k.backup.Name() + "/" + keybackup.Prefix
		}
		left, err := k.clearFormerPlace(ctx, place)
		switch {
		case err != nil:
			errs = append(errs, fmt.Errorf("the backup is complete, but erased subject keys may remain in their former place %s: %w; "+
				"delete every version of the objects there, and if that place stays out of reach, remove it from former_places in %s",
				name, err, keybackup.RecordName))
		case left > 0:
			warn(fmt.Sprintf("the subject keys have moved, but %s still has %d; delete every version of the objects there", name, left))
		default:
			continue
		}
		record.Former = append(record.Former, place)
	}
	if len(record.Former) < len(k.next.Former) {
		errs = append(errs, record.Write(ctx, k.backup, k.next))
	}
	return errors.Join(errs...)
}

// clearFormerPlace returns the number of live keys that remain in a place, or an error if an erased
// one may remain. Only the run that moves the keys removes live ones, since another backup may use the
// place later.
func (k *keyBackup) clearFormerPlace(ctx context.Context, place string) (left int, _ error) {
	earlier, err := k.openCopy(ctx, place)
	switch {
	case errors.Is(err, objstore.ErrNoBucket):
		return 0, nil
	case err != nil:
		return 0, err
	}
	if place == k.was.Place && earlier.HasKeyring() {
		if left, err := k.copy.RemoveFrom(ctx, earlier); err == nil {
			return left, nil
		} // otherwise, only the erased keys fail the backup
	}
	return k.copy.RemoveErasedFrom(ctx, earlier)
}
