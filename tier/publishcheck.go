package tier

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// A publication writes only what is new, so the leader also checks that the store still has the rest:
// when it is elected, for each request, when a gap appears, and every checkRounds rounds.
const checkRounds = 30

// scheduleCheck makes the next publication check the archive.
func (j *publisher) scheduleCheck() { j.checkAt = time.Time{} }

// beginArchiveCheck reports whether the archive is due for a check, and if so schedules the next one.
// The caller must not hold mu.
func (j *publisher) beginArchiveCheck(hasChanged bool) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	now := j.host.Now()
	if !hasChanged && now.Before(j.checkAt) {
		return false
	}
	j.checkAt = now.Add(checkRounds * j.opts.Interval)
	return true
}

// repairPublished writes the claim and the tiles that the store has lost. It returns was, or an empty
// state if the state must be published again.
func (j *publisher) repairPublished(ctx context.Context, latest archive.Latest, was published) (published, error) {
	if err := j.renewClaim(ctx); err != nil {
		return was, err
	}
	if latest.Version == 0 {
		return was, nil
	}
	repair := archive.TileRepair{Tree: j.host.Ledger(), Size: latest.TreeSize, Retry: j.retry}
	written, err := repair.Run(ctx, j.opts.Store, &j.tileCursor)
	if written > 0 {
		j.host.Logger.Warn("object store lacked published tiles; uploaded them again", "tiles", written)
	}
	if err != nil {
		return was, err
	}
	names := []string{latest.Manifest, objstore.CheckpointNameAt(latest.TreeSize), objstore.CheckpointName}
	for _, name := range append(names, was.windowParts...) {
		isMissing, err := j.isMissing(ctx, name)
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
func (j *publisher) renewClaim(ctx context.Context) error {
	isMissing, err := j.isMissing(ctx, objstore.LedgerName)
	if err != nil || !isMissing {
		return err
	}
	if err := j.scrubber.checkMounted(ctx); err != nil {
		return err
	}
	return archive.Claim(ctx, j.opts.Store, j.archiveIdentity())
}

// isMissing reports whether the store has no object with the given name.
func (j *publisher) isMissing(ctx context.Context, name string) (bool, error) {
	err := j.retry.Do(ctx, func(ctx context.Context) error {
		_, err := j.opts.Store.Head(ctx, name)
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
// another listing is pointless. The caller must not hold mu.
func (j *publisher) isWaitingForGaps(state *manifest.State, was published) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	missing := make(map[string]bool)
	for name := range j.refills.byName {
		missing[name] = true
	}
	return !canPublish(state, was, missing, j.revokedThrough())
}

// canPublish reports whether state may replace was, in a store that lacks the missing objects.
// revokedThrough is the size that the archive must reach for a revocation, or 0.
func canPublish(state *manifest.State, was published, missing map[string]bool, revokedThrough uint64) bool {
	// Readers accept a revoked key until the next publication. A revocation therefore does not wait for
	// a gap that the published state already has.
	isRevoking := revokedThrough > was.size
	return !slices.ContainsFunc(state.Segments, func(g manifest.Segment) bool {
		isTolerated := isRevoking && was.objects[g.Object.Name]
		return missing[g.Object.Name] && !isTolerated
	})
}

// selectStoredState is like selectState, but returns no state whose objects the store lacks. If
// mustList is set, it looks for gaps even if there is nothing to publish.
func (j *publisher) selectStoredState(ctx context.Context, was published, candidate *manifest.State, mustList bool,
) (state, next *manifest.State, err error) {
	objects := j.host.Ledger().Objects() // read first, because a compaction may drop some of the state's
	state, next, err = j.selectState(was, candidate)
	if err != nil {
		return nil, next, err
	}
	isPublishable := state != nil && !j.isWaitingForGaps(state, was)
	if !isPublishable && !mustList {
		return nil, next, nil
	}
	missing, err := j.refills.findGaps(ctx, objects)
	if err != nil {
		return nil, next, err
	}
	if state == nil || !canPublish(state, was, missing, j.revokedThrough()) {
		return nil, next, nil
	}
	return state, next, nil
}
