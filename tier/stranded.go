package tier

import (
	"context"
	"slices"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tier/archive"
)

// learnObjects lets a follower with a full disk evict the files that were uploaded after its log ran out
// of space, as during an outage of the store. The follower cannot append the records of those objects
// before it has evicted something. The published archive lists only recorded objects, so it
// substitutes for those records. The leader plans no compaction meanwhile, so the segments still match.
//
// latest must have passed checkOwner. The caller must not hold mu.
func (t *Daemon) learnObjects(ctx context.Context, latest archive.Latest) {
	if t.host.MissingBytes() == 0 || latest.Version == 0 || t.IsLeader() {
		return
	}
	l := t.host.Ledger()
	isUnknown := func(p ledger.Placed) bool { return !p.Object.Exists() && p.LastSeq < latest.TreeSize }
	if !slices.ContainsFunc(l.Placements(), isUnknown) {
		return
	}
	published, err := archive.ReadWithoutWindow(ctx, t.opts.Store, latest)
	if err != nil {
		t.host.Logger.Warn("failed to read the archive's objects for a full disk; will retry", "error", err)
		return
	}
	err = t.withLogSpace(func() error { return l.ListPublishedObjects(published.State) })
	if err != nil {
		t.host.Logger.Warn("failed to list the archive's objects on a full disk; will retry", "error", err)
	}
}
