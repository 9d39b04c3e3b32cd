package fsck

import (
	"errors"
	"maps"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/storage/keybackup"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
)

const remedyKeys = "run scribe backup --recheck while the ledger's key store has the keys"

// keyUses collects the subject keys that a backup's values use, and the statuses that excuse a key.
// It takes about 60 bytes per key.
type keyUses struct {
	keys   map[erasure.KeyID]bool
	erased map[erasure.SubjectID]uint32 // has every ID with a status entry, including loss markers
}

// add collects an entry. u may be nil.
func (u *keyUses) add(e *sstable.Entry) {
	if u == nil || e.Op != tlog.OpPut {
		return
	}
	if envelope, ok := erasure.ParseEnvelope(e.ContentType); ok {
		u.keys[envelope.Key] = true
	} else if id, ok := erasure.ParseStatusKey(e.Key); ok {
		status, _ := erasure.ParseStatus(e.Value) // a malformed status excuses no key
		u.erased[id] = max(u.erased[id], status.Erased)
	}
}

// needed returns the keys that the backup must have, in order.
func (u *keyUses) needed(state *erasure.State) []erasure.KeyID {
	return slices.DeleteFunc(slices.SortedFunc(maps.Keys(u.keys), erasure.KeyID.Compare), func(id erasure.KeyID) bool {
		isNeeded, _ := state.IsNeeded(id, erasure.Status{Erased: u.erased[id.Subject]}, u.hasMarker) // hasMarker cannot fail
		return !isNeeded
	})
}

func (u *keyUses) hasMarker(marker erasure.SubjectID) (bool, error) {
	_, ok := u.erased[marker]
	return ok, nil
}

// collectKeyUses makes the check of the segments collect their keys, if the archive is a backup with
// subjects. A cold tier, which has an owning cluster, holds no keys.
func (b *bucketChecker) collectKeyUses() error {
	if b.state != nil && keybackup.HasSubjects(b.state) && b.latest.Version > 0 && b.latest.Owner.Cluster == "" {
		b.keyUses = &keyUses{make(map[erasure.KeyID]bool), make(map[erasure.SubjectID]uint32)}
	}
	return nil
}

// checkSubjectKeys checks that a backup has the keys that its values need.
func (b *bucketChecker) checkSubjectKeys() error {
	if b.keyUses == nil {
		return nil
	}
	state, err := erasure.DecodeState(b.state.Setting(erasure.Setting))
	if err != nil {
		b.addCorruption(KindManifest, b.places.manifest, 0, "", remedyArchiveManifest, "%v", err)
		return nil
	}
	needed := b.keyUses.needed(state)
	return archive.Follow(b.ctx, b.store, func() error { return b.checkKeyPlace(needed) })
}

// checkKeyPlace finds the place of the keys and checks it. It returns an error only if they move meanwhile.
func (b *bucketChecker) checkKeyPlace(needed []erasure.KeyID) (err error) {
	const name = keybackup.RecordName
	record := keybackup.Record{Place: b.keys.Place, Declined: b.keys.Place == keybackup.None}
	if b.keys.Place == "" {
		record, err = keybackup.ReadRecord(b.ctx, b.store)
	}
	switch {
	case b.reportReadError(KindSubjectKeys, name, "where the subject keys are", "delete it, and run scribe backup", err):
	case record.Declined:
		b.addNotice(KindSubjectKeys, name, "", "the subject keys were declined, so this backup alone restores no value that has a subject")
	default:
		err := b.checkKeyCopy(record.Place, slices.Clone(needed))
		if errors.Is(err, objstore.ErrSwept) {
			return err
		}
		if err != nil {
			b.addUnreadable(keybackup.Prefix, err)
		}
	}
	return nil
}

// checkKeyCopy reads every key in a place, and reports the needed ones that are missing or corrupt.
func (b *bucketChecker) checkKeyCopy(place string, needed []erasure.KeyID) error {
	store, err := b.keys.Store(b.store, place)
	if err != nil {
		return err
	}
	keys, err := subject.OpenCopy(b.ctx, store)
	if err != nil {
		return err
	}
	if !keys.HasKeyring() {
		if len(needed) > 0 || place != "" || b.seen.names[keybackup.RecordName] > 0 {
			b.addCorruption(KindSubjectKeys, store.Name(), 0, "all values that have a subject", "run scribe backup, which adds the keys",
				"the backup has no keyring for its subject keys")
		}
		return nil
	}
	for o, err := range keys.SelectObjects(b.ctx, b.rotation.includesKey) {
		switch {
		case errors.Is(err, objstore.ErrNotFound): // removed by a backup, or reported below
		case subject.IsLost(err):
			b.addCorruption(KindSubjectKeys, store.Name()+"/"+o.Name, 0, "the values that need it", remedyKeys, "the object is corrupt")
		case err != nil:
			return err
		}
	}
	isCovered := func(id erasure.KeyID) bool { return keys.Has(id) || keys.IsErased(id) }
	if needed = slices.DeleteFunc(needed, isCovered); len(needed) == 0 {
		return nil
	}
	now, err := subject.OpenCopy(b.ctx, store) // a concurrent backup may have removed erased keys
	if err != nil {
		return err
	}
	if needed = slices.DeleteFunc(needed, now.IsErased); len(needed) > 0 {
		b.addCorruption(KindSubjectKeys, store.Name(), 0, "the values that are encrypted with them", remedyKeys,
			"the backup lacks %s, such as one of subject %s", humanize.Count(len(needed), "subject key", "subject keys"), needed[0].Subject)
	}
	return nil
}
