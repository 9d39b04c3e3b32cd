package backup

import (
	"fmt"

	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/storage/keybackup"
	"github.com/scribe-ledger/scribe/internal/storage/ownership"
)

// checkNewLocations returns an error if this run is the first to use a location that overlaps another
// store. A copy of the outer store would keep the inner one's erased keys, and whoever deletes the outer
// store would lose both. A location that is in use stays usable, so that no scheduled backup stops.
func (t *backupRun) checkNewLocations(from *sourceInfo) error {
	backup, keys := t.store.Name(), t.keys.next.Place

	isFirstBackup := t.publishedVersion() == 0
	if isFirstBackup {
		if err := checkApart(backup, from); err != nil {
			return err
		}
	}

	isOwnFolder := absoluteName(keys)+"/" == absoluteName(backup)+"/"+keybackup.Prefix
	if !t.keys.isMoving() || isOwnFolder {
		return nil
	}
	if overlaps(keys, backup) {
		return fmt.Errorf("%s overlaps the backup, %s; give the subject keys a location of their own", keys, backup)
	}
	return checkApart(keys, from)
}

// checkApart returns an error if location overlaps the node's cold tier or its key store.
func checkApart(location string, from *sourceInfo) error {
	switch {
	case overlaps(location, from.Archive):
		return fmt.Errorf("%s overlaps another store: %w", location, otherUseError(from.Archive, ownership.Archive, from.Cluster))
	case overlaps(location, from.KeyStore):
		return fmt.Errorf("%s overlaps another store: %w", location, otherUseError(from.KeyStore, ownership.Keys, from.Cluster))
	}
	return nil
}

// overlaps applies the node's check to the names of two stores. An empty name is no store.
func overlaps(a, b string) bool {
	first, err := config.Tier{}.At(a)
	if err != nil {
		return false
	}
	second, err := config.Tier{}.At(b)
	return err == nil && first.Overlaps(second)
}
