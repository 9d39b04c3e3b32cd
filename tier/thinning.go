package tier

import (
	"context"
	"errors"
	"slices"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/vfs"
)

// planThinnings chooses the metadata tails to thin in this round.
func (j *placer) planThinnings(publishedSize uint64) {
	disk := j.disk.usage
	if j.host.MissingBytes() > 0 && disk.CrowdedBytes > 0 && len(j.evictions) == 0 {
		// Nothing else frees space, and the thin tail of the oldest segment may not fit before others have.
		disk.CrowdedBytes = disk.TotalBytes
	}
	j.thinnings = j.host.Ledger().DueThinnings(disk, publishedSize)
	j.jobs.Retain(thinningJob, func(id string) bool { return slices.Contains(j.thinnings, id) })
}

// nextThinning returns the next thinning. It counts as an eviction, of a part of the tail.
func (j *placer) nextThinning() *task {
	if j.running[jobEvict]+j.running[jobCheckOwner] > 0 || len(j.thinnings) == 0 {
		return nil
	}
	id := j.thinnings[0]
	j.thinnings = j.thinnings[1:]
	return &task{jobEvict, func(ctx context.Context) { j.thinTail(ctx, id) }}
}

// thinTail thins a segment's metadata tail. The next round retries a failure.
func (j *placer) thinTail(ctx context.Context, id string) {
	done, ok := j.scrubber.lockEviction(id)
	if !ok {
		return // The object is corrupt, so the tail may be the only intact copy of its part.
	}
	defer done()
	err := j.withLogSpace(func() error { return j.host.Ledger().Thin(ctx, id) })
	if err == nil || errors.Is(err, ledger.ErrNoSegment) || ctx.Err() != nil {
		j.jobs.RecordItem(thinningJob, id, j.host.Now(), nil)
		return
	}
	j.jobs.RecordItem(thinningJob, id, j.host.Now(), err)
	j.metrics.errors[jobEvict].Inc()
	j.host.Logger.Warn("failed to thin a metadata tail; will retry", "segment", id, "error", err)
	if vfs.IsCorrupt(err) {
		j.scrubber.ReportCorruptObject(err)
		return
	}
	if vfs.IsNoSpace(err) {
		return // The next thin tail may be smaller.
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.thinnings = nil // The others would fail in the same way.
}
