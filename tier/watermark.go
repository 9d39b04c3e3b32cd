package tier

import (
	"sync/atomic"

	"github.com/scribe-ledger/scribe/ledger"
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
//
// The headroom is the size of the file system divided by headroomDivisor, up to maxHeadroom.
const headroomDivisor, maxHeadroom = 5, 8 << 30

// A diskGauge compares the free space of the node's disk with the watermark.
type diskGauge struct {
	*env

	usage         ledger.DiskUsage // zero without Options.Watermark
	isStoreOnDisk bool             // the last result of Options.SharesDisk
	sharesDisk    bool             // an upload takes the space that an eviction frees
	needsUploads  atomic.Bool      // the result of Daemon.NeedsUploads
}

// locateStore finds out whether the store is on the node's own disk. A mount can change that, and a
// hung mount blocks the call, so it follows a successful request. The caller must not hold mu.
func (j *diskGauge) locateStore() {
	if j.opts.SharesDisk == nil {
		return
	}
	isStoreOnDisk := j.opts.SharesDisk()
	j.mu.Lock()
	defer j.mu.Unlock()
	j.isStoreOnDisk = isStoreOnDisk
}

// updateSharesDisk decides whether uploads take the node's own space. A quota need not cover a store
// outside the data directory, so the node then keeps its watermark. The caller must not hold mu.
func (j *diskGauge) updateSharesDisk() {
	mayBeOutsideQuota := !j.opts.Private && j.host.HasQuota != nil && j.host.HasQuota()
	j.mu.Lock()
	defer j.mu.Unlock()
	j.sharesDisk = j.isStoreOnDisk && !mayBeOutsideQuota
}

// measure updates the usage and the result of NeedsUploads. The caller must not hold mu.
func (j *diskGauge) measure() {
	j.updateSharesDisk()
	if !j.opts.Watermark {
		return
	}
	disk, _ := j.host.Ledger().DiskUsage() // A disk that cannot be measured has no watermark.
	isShort := disk.SpareBytes+disk.UploadedBytes < disk.WatermarkBytes+disk.HeadroomBytes/2
	j.mu.Lock()
	defer j.mu.Unlock()
	j.usage = disk
	j.needsUploads.Store(isShort && !j.mustKeepFiles())
}

// NeedsUploads reports whether this node will soon have to evict files that have no object yet. The
// leader should learn that through Host.AreUploadsUrgent. NeedsUploads is lock-free, and t may be nil.
func (t *Daemon) NeedsUploads() bool { return t != nil && t.disk.needsUploads.Load() }

// areUploadsUrgent reports whether some member's disk cannot wait for Options.MinAge or for a
// compaction.
func (j *diskGauge) areUploadsUrgent() bool {
	isAskedByMember := j.host.AreUploadsUrgent != nil && j.host.AreUploadsUrgent()
	return j.needsUploads.Load() || (isAskedByMember && !j.sharesDisk)
}

// shortage returns the space to free for the watermark, or 0. It includes a little more than is
// missing, so that the next write does not start another round.
func (j *diskGauge) shortage() uint64 {
	if j.usage.SpareBytes >= j.usage.WatermarkBytes {
		return 0
	}
	return j.usage.WatermarkBytes - j.usage.SpareBytes + j.usage.HeadroomBytes/8
}

// fetchableBytes returns the space that downloads may take without causing evictions.
func (j *diskGauge) fetchableBytes() uint64 {
	return subClamped(j.host.FreeBytes(), j.usage.WatermarkBytes+j.usage.HeadroomBytes)
}

// lacksSpace reports whether the disk is full, or too full for a snapshot.
func (j *diskGauge) lacksSpace() bool { return j.host.MissingBytes() > 0 || j.usage.IsSnapshotWaiting }
