package backup

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

var errCannotDelete = errors.New("cannot be discarded")

// A DiscardError reports the entries that a take-over would delete. Options.DiscardFormer overrides it.
type DiscardError struct {
	Store   string
	Entries uint64
	From    uint64 // the seq of the first one
}

func (e *DiscardError) Error() string { return "the take-over would delete " + e.describeEntries() }

func (e *DiscardError) describeEntries() string {
	return fmt.Sprintf("%s from %s, from seq %d on, which this ledger lacks", humanize.Count(int(e.Entries), "entry", "entries"), e.Store, e.From)
}

// planRewind decides whether a take-over discards anything. It returns an error if the store cannot
// delete what the take-over must discard.
func (t *backupRun) planRewind(ctx context.Context, p archive.Publication) error {
	if !t.TakeOver {
		return nil
	}
	if t.before != nil {
		err := t.retry.Do(ctx, func(ctx context.Context) error { return archive.CheckContinues(ctx, t.store, historyOf(p)) })
		if errors.As(err, new(*archive.ConflictError)) {
			t.mustRewind = true
		} else if err != nil {
			return err
		}
	}
	if !t.mustRewind && !t.hasLeftovers(p) {
		return nil
	}

	err := t.checkDeletion(ctx)
	if !t.mustRewind && errors.Is(err, errCannotDelete) {
		return nil // Leftovers may stay unless they conflict, which publishing shows.
	}
	t.mustRewind = true
	return err
}

// hasLeftovers reports whether the store has an unpublished segment that p lacks. An interrupted backup of
// another history leaves its tiles only after such a segment.
func (t *backupRun) hasLeftovers(p archive.Publication) bool {
	isKnown := make(map[string]bool)
	for _, g := range p.State.Segments {
		isKnown[objectName(&g)] = true
	}
	if t.before != nil {
		for _, g := range t.before.State.Segments {
			isKnown[g.Object.Name] = true
		}
	}

	for name := range t.objects {
		if !isKnown[name] {
			return true
		}
	}
	return false
}

// checkDeletion returns an error that wraps errCannotDelete if the store keeps its objects.
func (t *backupRun) checkDeletion(ctx context.Context) error {
	if hasObjectLock(ctx, t.store) {
		return cannotRewindError(t.store, errors.New("it has Object Lock"))
	}

	err := t.retry.Do(ctx, func(ctx context.Context) error {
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

// markRewind tells readers that the backup has objects of two histories. The first call stops any other
// run that is discarding one.
func (t *backupRun) markRewind(ctx context.Context) error {
	if !t.hasTwoHistories() {
		return nil
	}

	var store objstore.Store = t.rewinding
	if t.rewinding == nil {
		// The first mark replaces that of any other run, so it cannot go through the guard.
		store = t.store
		t.rewinding = &rewindingStore{Store: t.store, run: rand.Text()}
	}
	return t.retry.Do(ctx, func(ctx context.Context) error { return archive.BeginRewind(ctx, store, t.rewinding.run) })
}

func cannotRewindError(store objstore.Store, cause error) error {
	return fmt.Errorf("%s has another history, which %w: %w; back up to a new location, with a new place for any subject keys",
		store.Name(), errCannotDelete, cause)
}

func historyOf(p archive.Publication) archive.History {
	h := archive.History{Tree: p.Tree}
	for _, g := range p.State.Segments {
		h.Boundaries = append(h.Boundaries, g.FirstSeq)
	}
	return h
}

// checkDiscard returns a *DiscardError if publishing p deletes entries without Options.DiscardFormer.
// With that option, it announces their number.
func (t *backupRun) checkDiscard(ctx context.Context, p archive.Publication) error {
	now, err := archive.ReadLatest(ctx, t.store)
	switch {
	case errors.Is(err, archive.ErrNothingPublished):
		return nil
	case err != nil:
		return err
	case now.Version != t.publishedVersion():
		// Another backup may have published this ledger's own newer entries, which are no loss.
		return archive.ErrOvertaken
	}

	shared, err := archive.CountShared(ctx, t.store, now, p.Tree)
	if err != nil {
		return err
	}

	loss := &DiscardError{Store: t.store.Name(), Entries: now.TreeSize - shared, From: shared}
	if loss.Entries > 0 && !t.DiscardFormer {
		return loss
	}
	// An earlier snapshot of this run may have announced them.
	if loss.Entries > t.result.Discarded {
		t.result.Discarded = loss.Entries
		t.Warn("the take-over deletes " + loss.describeEntries())
	}
	return nil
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
		if err := archive.Supplant(ctx, t.rewinding, p, shared); errors.Is(err, objstore.ErrLocked) {
			return cannotRewindError(t.store, err)
		} else if err != nil {
			return err
		}
		if err := deleteOthers(ctx, t.rewinding, p, shared); err != nil {
			return err
		}
		return archive.EndRewind(ctx, t.rewinding)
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
