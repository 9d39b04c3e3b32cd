package tier

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/vfs"
)

// planThinnings chooses the metadata tails to thin in this round. The caller must hold mu.
func (t *Daemon) planThinnings() {
	disk := t.disk
	if t.host.MissingBytes() > 0 && disk.CrowdedBytes > 0 && len(t.evictions) == 0 {
		// Nothing else frees space, and the thin tail of the oldest segment may not fit before others have.
		disk.CrowdedBytes = disk.TotalBytes
	}
	t.thinnings = t.host.Ledger().DueThinnings(disk, t.archive.published.size)
	t.jobs.Retain(thinningJob, func(id string) bool { return slices.Contains(t.thinnings, id) })
}

// nextThinning returns the next thinning. It counts as an eviction, of a part of the tail.
func (t *Daemon) nextThinning(time.Time) *task {
	if t.running[jobEvict]+t.running[jobCheckOwner] > 0 || len(t.thinnings) == 0 {
		return nil
	}
	id := t.thinnings[0]
	t.thinnings = t.thinnings[1:]
	return &task{jobEvict, func(ctx context.Context) { t.thinTail(ctx, id) }}
}

// thinTail thins a segment's metadata tail. The next round retries a failure.
func (t *Daemon) thinTail(ctx context.Context, id string) {
	done, ok := t.scrubber.lockEviction(id)
	if !ok {
		return // The object is corrupt, so the tail may be the only intact copy of its part.
	}
	defer done()
	err := t.withLogSpace(func() error { return t.host.Ledger().Thin(ctx, id) })
	if err == nil || errors.Is(err, ledger.ErrNoSegment) || ctx.Err() != nil {
		t.jobs.RecordItem(thinningJob, id, t.host.Now(), nil)
		return
	}
	t.jobs.RecordItem(thinningJob, id, t.host.Now(), err)
	t.metrics.errors[jobEvict].Inc()
	t.host.Logger.Warn("failed to thin a metadata tail; will retry", "segment", id, "error", err)
	if vfs.IsCorrupt(err) {
		t.scrubber.ReportCorruptObject(err)
		return
	}
	if vfs.IsNoSpace(err) {
		return // The next thin tail may be smaller.
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.thinnings = nil // The others would fail in the same way.
}
