package tier

import (
	"context"
	"errors"
	"slices"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// A publication writes only what is new, so the leader also checks that the store still has the rest:
// when it is elected, for each request, when a gap appears, and every checkRounds rounds.
const checkRounds = 30

// beginArchiveCheck reports whether the archive is due for a check, and if so schedules the next one.
func (t *Daemon) beginArchiveCheck(hasChanged bool) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.host.Now()
	if !hasChanged && now.Before(t.archive.checkAt) {
		return false
	}
	t.archive.checkAt = now.Add(checkRounds * t.opts.Interval)
	return true
}

// repairPublished writes the claim and the tiles that the store has lost. It returns was, or an empty
// state if the state must be published again.
func (t *Daemon) repairPublished(ctx context.Context, latest archive.Latest, was published) (published, error) {
	if err := t.renewClaim(ctx); err != nil {
		return was, err
	}
	if latest.Version == 0 {
		return was, nil
	}
	repair := archive.TileRepair{Tree: t.host.Ledger(), Size: latest.TreeSize, Retry: t.retry}
	written, err := repair.Run(ctx, t.opts.Store, &t.archive.tileCursor)
	if written > 0 {
		t.host.Logger.Warn("object store lacked published tiles; uploaded them again", "tiles", written)
	}
	if err != nil {
		return was, err
	}
	names := []string{latest.Manifest, objstore.CheckpointNameAt(latest.TreeSize), objstore.CheckpointName}
	for _, name := range append(names, was.windowParts...) {
		isMissing, err := t.isMissing(ctx, name)
		if err != nil {
			return was, err
		}
		if isMissing {
			return published{manifest: latest.Manifest}, nil
		}
	}
	return was, nil
}

// renewClaim claims a store that was emptied, unless it may be an unmounted folder.
func (t *Daemon) renewClaim(ctx context.Context) error {
	isMissing, err := t.isMissing(ctx, objstore.LedgerName)
	if err != nil || !isMissing {
		return err
	}
	if err := t.scrubber.checkMounted(ctx); err != nil {
		return err
	}
	return archive.Claim(ctx, t.opts.Store, t.archiveIdentity())
}

// isMissing reports whether the store has no object with the given name.
func (t *Daemon) isMissing(ctx context.Context, name string) (bool, error) {
	err := t.retry.Do(ctx, func(ctx context.Context) error {
		_, err := t.opts.Store.Head(ctx, name)
		return err
	})
	if vfs.IsCorrupt(err) {
		return false, nil // an error would block the publication that supersedes the object
	}
	if errors.Is(err, objstore.ErrNotFound) {
		return true, nil
	}
	return false, err
}

// isWaitingForGaps reports whether the known gaps prevent the publication of state, in which case
// another listing is pointless.
func (t *Daemon) isWaitingForGaps(state *manifest.State, was published) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	missing := make(map[string]bool)
	for name := range t.gaps.byName {
		missing[name] = true
	}
	return !t.canPublish(state, was, missing)
}

// canPublish reports whether state may replace was, in a store that lacks the missing objects.
func (t *Daemon) canPublish(state *manifest.State, was published, missing map[string]bool) bool {
	// Readers accept a revoked key until the next publication. A revocation therefore does not wait for
	// a gap that the published state already has.
	isRevoking := t.revocations.through.Load() > was.size
	return !slices.ContainsFunc(state.Segments, func(g manifest.Segment) bool {
		isTolerated := isRevoking && was.objects[g.Object.Name]
		return missing[g.Object.Name] && !isTolerated
	})
}

// selectStoredState is like selectState, but returns no state whose objects the store lacks. If
// mustList is set, it looks for gaps even if there is nothing to publish.
func (t *Daemon) selectStoredState(ctx context.Context, was published, candidate *manifest.State, mustList bool,
) (state, next *manifest.State, err error) {
	objects := t.host.Ledger().Objects() // read first, because a compaction may drop some of the state's
	state, next, err = t.selectState(was, candidate)
	if err != nil {
		return nil, next, err
	}
	isPublishable := state != nil && !t.isWaitingForGaps(state, was)
	if !isPublishable && !mustList {
		return nil, next, nil
	}
	missing, err := t.findGaps(ctx, objects)
	if err != nil {
		return nil, next, err
	}
	if state == nil || !t.canPublish(state, was, missing) {
		return nil, next, nil
	}
	return state, next, nil
}
