package backup

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// checkRewind returns an error if a take-over has to discard a publication that the store cannot delete.
func (t *backupRun) checkRewind(ctx context.Context, p archive.Publication) error {
	if !t.TakeOver || t.before == nil {
		return nil
	}
	err := t.retry.Do(ctx, func(ctx context.Context) error { return archive.CheckContinues(ctx, t.store, historyOf(p)) })
	if !errors.As(err, new(*archive.ConflictError)) {
		return err
	}
	t.mustRewind = true
	if hasObjectLock(ctx, t.store) {
		return cannotRewindError(t.store, errors.New("it has Object Lock"))
	}
	err = t.retry.Do(ctx, func(ctx context.Context) error {
		const probe = objstore.ScratchPrefix + "take-over" // a store that cannot delete keeps only one
		if _, err := t.store.Put(ctx, probe, objstore.BytesBody(nil), objstore.PutOptions{}); err != nil && !errors.Is(err, objstore.ErrExists) {
			return err
		}
		return t.store.Delete(ctx, probe)
	})
	if errors.Is(err, objstore.ErrLocked) || errors.Is(err, objstore.ErrAccessDenied) {
		return cannotRewindError(t.store, err)
	}
	return err
}

// hasTwoHistories reports whether the backup has objects of a history that this run must discard.
func (t *backupRun) hasTwoHistories() bool { return t.mustRewind || t.hasUnfinishedRewind }

// markRewind tells readers that the backup has objects of two histories.
func (t *backupRun) markRewind(ctx context.Context) error {
	if !t.hasTwoHistories() {
		return nil
	}
	return t.retry.Do(ctx, func(ctx context.Context) error { return archive.BeginRewind(ctx, t.store) })
}

func cannotRewindError(store objstore.Store, cause error) error {
	return fmt.Errorf("%s has another history, which cannot be discarded: %w; back up to a new location, with a new place for any subject keys",
		store.Name(), cause)
}

func historyOf(p archive.Publication) archive.History {
	h := archive.History{Tree: p.Tree}
	for _, g := range p.State.Segments {
		h.Boundaries = append(h.Boundaries, g.FirstSeq)
	}
	return h
}

// announceRewind reports the number of the backup's entries that a take-over will discard.
func (t *backupRun) announceRewind(ctx context.Context, p archive.Publication) error {
	return t.retry.Do(ctx, func(ctx context.Context) error {
		now, err := archive.ReadLatest(ctx, t.store)
		if errors.Is(err, archive.ErrNothingPublished) {
			return nil
		} else if err != nil {
			return err
		}
		shared, err := archive.CountShared(ctx, t.store, now, p.Tree)
		if err == nil && now.TreeSize-shared > t.result.Discarded {
			t.result.Discarded = now.TreeSize - shared
			t.Warn(fmt.Sprintf("the take-over deletes %s from %s, from seq %d on, which this ledger lacks",
				humanize.Count(int(t.result.Discarded), "entry", "entries"), t.store.Name(), shared))
		}
		return err
	})
}

// replaceHistory publishes p, and only then discards the other history, so that an interruption leaves
// a backup that restores. Without Options.TakeOver, it only completes an interrupted take-over.
func (t *backupRun) replaceHistory(ctx context.Context, p archive.Publication) error {
	// After an interrupted take-over, a publication of p's own history may still have the other's tiles,
	// so nothing counts as shared.
	var shared uint64
	if !t.hasUnfinishedRewind {
		err := t.retry.Do(ctx, func(ctx context.Context) (err error) {
			shared, err = archive.FindSharedSize(ctx, t.store, p.Identity.LedgerID, historyOf(p))
			return err
		})
		if err != nil {
			return err
		}
	}

	return t.retry.Do(ctx, func(ctx context.Context) error {
		if err := t.checkMayReplace(ctx, p); err != nil {
			return err
		}
		if err := archive.Supplant(ctx, t.store, p, shared); errors.Is(err, objstore.ErrLocked) {
			return cannotRewindError(t.store, err)
		} else if err != nil {
			return err
		}
		if err := deleteOthers(ctx, t.store, p, shared); err != nil {
			return err
		}
		return archive.EndRewind(ctx, t.store)
	})
}

// checkMayReplace returns an error if publishing p would discard entries without Options.TakeOver.
func (t *backupRun) checkMayReplace(ctx context.Context, p archive.Publication) error {
	if t.TakeOver {
		return nil
	}
	err := archive.CheckContinues(ctx, t.store, historyOf(p))
	if errors.As(err, new(*archive.ConflictError)) { // for example, a member that has not compacted yet
		return retryError{&HistoryError{err}}
	}
	return err
}

// rewind discards what interrupted backups of another history have left after the publication.
func rewind(ctx context.Context, store objstore.Store, p archive.Publication) error {
	if err := archive.Rewind(ctx, store, historyOf(p)); errors.Is(err, objstore.ErrLocked) { // left by an interrupted backup
		return cannotRewindError(store, err)
	} else if err != nil {
		return err
	}
	now, err := archive.ReadLatest(ctx, store)
	if err != nil && !errors.Is(err, archive.ErrNothingPublished) {
		return err
	}
	return deleteOthers(ctx, store, p, now.TreeSize)
}

// deleteOthers deletes the manifests and segments beyond the size shared, except those of p. fsck would
// report them as parts of another ledger.
func deleteOthers(ctx context.Context, store objstore.Store, p archive.Publication, shared uint64) error {
	isOwn := map[string]bool{objstore.ManifestName(p.State.TreeSize, sha256.Sum256(p.State.Encode())): true}
	for _, g := range p.State.Segments {
		isOwn[g.Object.Name] = true
	}

	if err := deleteIf(ctx, store, objstore.ManifestPrefix, func(name string) bool {
		m, err := objstore.ParseManifestName(name)
		return err == nil && m.TreeSize > shared && !isOwn[name]
	}); err != nil {
		return err
	}
	return deleteIf(ctx, store, objstore.SegmentPrefix, func(name string) bool {
		g, err := objstore.ParseSegmentName(name)
		return err == nil && g.LastSeq >= shared && !isOwn[name]
	})
}

// deleteIf deletes the matching objects with a prefix, except those under a retention lock.
func deleteIf(ctx context.Context, store objstore.Store, prefix string, matches func(name string) bool) error {
	objects, err := listAll(ctx, store, prefix)
	if err != nil {
		return err
	}
	for _, o := range objects {
		if !matches(o.Key) {
			continue
		}
		if err := store.Delete(ctx, o.Key); err != nil && !errors.Is(err, objstore.ErrLocked) {
			return err
		}
	}
	return nil
}
