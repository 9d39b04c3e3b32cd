package tier

import (
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
)

// With Options.Watermark, a node evicts files long before its disk is full. It keeps a headroom free
// beyond its reserve, and beside it the space for the next compaction (ledger.DiskUsage). An eviction
// needs the store, so the headroom also takes the writes during an outage.
//
// As the spare space shrinks, the node does the following:
//
//	below the watermark plus one headroom:    it fetches no more files
//	below the watermark plus half a headroom: it asks for uploads, unless enough files have objects
//	below the watermark:                      it evicts files of any age, without waiting for a round
const (
	// The headroom is the size of the file system divided by headroomDivisor, up to maxHeadroom.
	headroomDivisor, maxHeadroom = 5, 8 << 30
	// earlyRoundPause is the time between two early rounds, unless the first has evicted a file.
	earlyRoundPause = time.Second
	// fullDiskPause is the further time between the rounds of a full disk that has nothing to evict.
	fullDiskPause = 2 * time.Second
)

// DiskPolicy returns this node's policy for a file system of totalBytes, without its reserve. t may
// be nil.
func (t *Daemon) DiskPolicy(totalBytes uint64) ledger.DiskPolicy {
	if t == nil {
		return ledger.DiskPolicy{}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	policy := ledger.DiskPolicy{
		IsStoreFailing:  !t.access.usable || t.problems[jobCheckOwner].Code != "",
		StoreSharesDisk: t.sharesDisk && !t.access.readOnly,
	}
	if t.opts.Watermark && !t.sharesDisk {
		policy.HeadroomBytes = min(totalBytes/headroomDivisor, maxHeadroom)
	}
	if t.mustKeepFiles() {
		return policy
	}
	verdicts := t.verdicts
	policy.CanEvict = func(g *manifest.Segment) bool {
		p := &ledger.Placed{Segment: *g}
		return !t.isPinned(p) && verdicts[rangeOf(p)] != kept
	}
	return policy
}

// mustKeepFiles reports whether the store is not this cluster's to rely on. The caller must hold mu.
func (t *Daemon) mustKeepFiles() bool { return t.fenced.Load() || t.access.readOnly }

// locateStore finds out whether the store is on the node's own disk. A mount can change that, and a
// hung mount blocks the call, so it follows a successful request. The caller must not hold mu.
func (t *Daemon) locateStore() {
	if t.opts.SharesDisk == nil {
		return
	}
	isStoreOnDisk := t.opts.SharesDisk()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.isStoreOnDisk = isStoreOnDisk
}

// updateSharesDisk decides whether uploads take the node's own space. A quota need not cover a store
// outside the data directory, so the node then keeps its watermark. The caller must not hold mu.
func (t *Daemon) updateSharesDisk() {
	mayBeOutsideQuota := !t.opts.Private && t.host.HasQuota != nil && t.host.HasQuota()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sharesDisk = t.isStoreOnDisk && !mayBeOutsideQuota
}

// measureDisk updates t.disk and the result of NeedsUploads. The caller must not hold mu.
func (t *Daemon) measureDisk() {
	t.updateSharesDisk()
	if !t.opts.Watermark {
		return
	}
	disk, _ := t.host.Ledger().DiskUsage() // A disk that cannot be measured has no watermark.
	isShort := disk.SpareBytes+disk.UploadedBytes < disk.WatermarkBytes+disk.HeadroomBytes/2
	t.mu.Lock()
	defer t.mu.Unlock()
	t.disk = disk
	t.needsUploads.Store(isShort && !t.mustKeepFiles())
}

// NeedsUploads reports whether this node will soon have to evict files that have no object yet. The
// leader should learn that through Host.AreUploadsUrgent. NeedsUploads is lock-free, and t may be nil.
func (t *Daemon) NeedsUploads() bool { return t != nil && t.needsUploads.Load() }

// areUploadsUrgent reports whether some member's disk cannot wait for Options.MinAge or for a
// compaction. The caller must hold mu, as for the functions below.
func (t *Daemon) areUploadsUrgent() bool {
	isAskedByMember := t.host.AreUploadsUrgent != nil && t.host.AreUploadsUrgent()
	return t.NeedsUploads() || (isAskedByMember && !t.sharesDisk)
}

// shortage returns the space to free for the watermark, or 0. It includes a little more than is
// missing, so that the next write does not start another round.
func (t *Daemon) shortage() uint64 {
	if t.disk.SpareBytes >= t.disk.WatermarkBytes {
		return 0
	}
	return t.disk.WatermarkBytes - t.disk.SpareBytes + t.disk.HeadroomBytes/8
}

// fetchableBytes returns the space that downloads may take without causing evictions.
func (t *Daemon) fetchableBytes() uint64 {
	return subClamped(t.host.FreeBytes(), t.disk.WatermarkBytes+t.disk.HeadroomBytes)
}

// lacksSpace reports whether the disk is full, or too full for a snapshot.
func (t *Daemon) lacksSpace() bool { return t.host.MissingBytes() > 0 || t.disk.IsSnapshotWaiting }

// needsEarlyRound reports whether the disk is below its watermark, and a round could free space.
func (t *Daemon) needsEarlyRound(now time.Time) bool {
	isEvicting := t.running[jobEvict] > 0 || (len(t.evictions) > 0 && t.excessBytes > 0)
	if t.shortage() == 0 || isEvicting || now.Before(t.nextEarlyRound) {
		return false
	}
	if t.lacksSpace() && now.Sub(t.nextEarlyRound) >= fullDiskPause {
		return true // The round asks for uploads, and finds out when a failing store is back.
	}
	if len(t.thinnings) == 0 && len(t.host.Ledger().DueThinnings(t.disk, t.archive.published.size)) > 0 {
		return true
	}
	isRuleSuspended := t.host.FreeBytes() < spareBytes
	return slices.ContainsFunc(t.evictableSegments(t.host.Ledger().Placements()), func(p *ledger.Placed) bool {
		return !p.IsHeld && (t.verdictOn(p) != kept || isRuleSuspended)
	})
}
