package ledger

import (
	"math"

	"github.com/scribe-ledger/scribe/ledger/manifest"
)

// A disk is crowded if evicting every segment would leave less than uncrowdedHeadrooms times the
// headroom: one to stay free, and one for compactions and the newest segments.
const uncrowdedHeadrooms = 2

// A DiskPolicy describes how the ledger's owner manages the free space of the disk. The zero value
// reserves and evicts nothing.
type DiskPolicy struct {
	// ReserveBytes must be free for writes to be accepted, beside the space to flush the memtables.
	ReserveBytes uint64
	// HeadroomBytes is the space beyond the reserve that the owner keeps free by evicting segments.
	// It is 0 if the owner has no watermark.
	HeadroomBytes uint64
	// CanEvict reports whether a segment needs no local file once it has an object. If CanEvict is
	// nil, every segment needs one.
	CanEvict func(*manifest.Segment) bool
	// CanThin reports whether a state with this encoded membership may have thin metadata tails, which
	// an older release would reject. If CanThin is nil or there is no headroom, all tails stay whole.
	CanThin func(members []byte) bool
	// IsStoreFailing indicates that nothing can be evicted at present.
	IsStoreFailing bool
	// StoreSharesDisk indicates that each upload puts a second copy of a segment on this disk.
	StoreSharesDisk bool
}

// DiskUsage describes the ledger's file system at one moment.
type DiskUsage struct {
	// TotalBytes is the size of the file system.
	TotalBytes uint64
	// SpareBytes is the free space that writes can use before they are rejected.
	SpareBytes uint64
	// EvictionBytes is the space that must be reserved for the writes of evictions, beyond the part that
	// every ReserveBytes has for them. SpareBytes excludes it.
	EvictionBytes uint64
	// HeadroomBytes is that of the DiskPolicy.
	HeadroomBytes uint64
	// WatermarkBytes is the value of SpareBytes below which the owner should evict segments: the
	// headroom, and the space that the next compaction needs. It is 0 without a headroom.
	WatermarkBytes uint64
	// UploadedBytes is the space that evictions at the watermark can free without a further upload.
	UploadedBytes uint64
	// UnevictableBytes is the used space that neither evictions at the watermark, thin tails nor the
	// end of a compaction would free. It includes the files of other programs.
	UnevictableBytes uint64
	// CompactionBytes is the space that a compaction can have, after evictions if necessary.
	CompactionBytes uint64
	// CrowdedBytes is the space that thin metadata tails should free, because evictions are not enough.
	CrowdedBytes uint64
	// IsSnapshotWaiting indicates that a snapshot does not fit on the disk (see Staging.GiveWay). The
	// watermark then asks for the eviction of every file.
	IsSnapshotWaiting bool

	policy DiskPolicy
	free   uint64
	margin uint64 // compactionMarginBytes, unless a test has lowered it
	// forEvictions is the free space that the writes of evictions need.
	forEvictions uint64
	// leave is the free space that a compaction must leave when it starts. A running compaction gives
	// way to writes once less than floor is free.
	leave, floor uint64
}

// IsNearWatermark reports whether the spare space exceeds the watermark by less than one headroom.
func (u DiskUsage) IsNearWatermark() bool { return u.SpareBytes < u.WatermarkBytes+u.HeadroomBytes }

// DiskUsage measures the disk. If the file system does not report its space, DiskUsage returns
// the error, and describes a disk without limits.
func (l *Ledger) DiskUsage() (DiskUsage, error) {
	space, err := l.opts.FS.Space(l.opts.Dir)
	if err != nil {
		return DiskUsage{SpareBytes: math.MaxInt64, CompactionBytes: math.MaxInt64, free: math.MaxInt64}, err
	}
	u := DiskUsage{TotalBytes: space.Total, free: space.Free}
	if l.opts.DiskPolicy != nil {
		u.policy = l.opts.DiskPolicy(space.Total)
	}
	unflushed := uint64(l.UnflushedBytes())
	u.margin = uint64(l.opts.thresholds.Value("ledger.compactionMarginBytes", compactionMarginBytes))
	forEvictions, forThinnings := l.evictionBytes(u.policy)
	u.forEvictions = forEvictions
	// The other half of the margin is for the writes that are accepted before the disk is measured again.
	u.EvictionBytes = subClamped(max(forEvictions, forThinnings), u.margin/2)
	reserve := u.policy.ReserveBytes + u.EvictionBytes + unflushed
	u.SpareBytes = subClamped(space.Free, reserve)
	u.HeadroomBytes = u.policy.HeadroomBytes

	evictable, uploaded := l.evictableBytes(u.policy)
	running, built := l.compactor.outputBytes()
	u.UploadedBytes = uploaded
	afterEvictions := space.Free + evictable + running + built
	u.UnevictableBytes = subClamped(space.Total, afterEvictions+l.thinnableBytes(u.policy))
	u.CrowdedBytes = subClamped(uncrowdedHeadrooms*u.HeadroomBytes, subClamped(afterEvictions, reserve))

	reachable := space.Free + running + built
	if !u.policy.IsStoreFailing {
		reachable += evictable
	}
	u.leave = u.margin + unflushed
	if u.HeadroomBytes > 0 {
		// Writes continue during a compaction, so they keep a part of the headroom. That part shrinks
		// with the space that is left, or a crowded disk would allow no compaction at all.
		forWrites := min(u.HeadroomBytes/2, subClamped(reachable, reserve)/4)
		u.leave = max(u.leave, reserve+forWrites)
		u.floor = reserve + forWrites/2
	}
	u.CompactionBytes = subClamped(reachable, max(u.leave, reserve))
	if u.policy.StoreSharesDisk {
		u.CompactionBytes /= 2 // The other half is for the uploaded copy of the output.
	}
	if u.HeadroomBytes > 0 {
		need := subClamped(l.compactor.nextNeed(u.CompactionBytes), running)
		u.WatermarkBytes = max(u.HeadroomBytes, u.leave-reserve) + need
	}
	u.IsSnapshotWaiting = l.isSnapshotWaiting()
	if u.IsSnapshotWaiting {
		u.WatermarkBytes = space.Total
	}
	return u, nil
}

// evictableBytes returns the space that evictions at the watermark can free, and the part of it that
// belongs to uploaded segments. An evicted segment leaves its metadata tail behind.
func (l *Ledger) evictableBytes(policy DiskPolicy) (evictable, uploaded uint64) {
	if policy.HeadroomBytes == 0 || policy.CanEvict == nil {
		return 0, 0
	}
	for _, p := range l.Placements() {
		// The input of a recorded compaction is no longer uploaded.
		canGetObject := p.Object.Exists() || l.LacksObject(&p.Segment)
		if p.Cold || !canGetObject || !policy.CanEvict(&p.Segment) {
			continue
		}
		evictable += p.DataBytes
		if p.Object.Exists() && !p.IsHeld {
			uploaded += p.DataBytes
		}
	}
	return evictable, uploaded
}

// thinnableBytes returns the space that thin metadata tails can free, after evictions if necessary.
func (l *Ledger) thinnableBytes(policy DiskPolicy) (bytes uint64) {
	if policy.CanEvict == nil {
		return 0
	}
	v, err := l.acquire()
	if err != nil {
		return 0
	}
	defer v.release()
	x := l.segments.newThinning(v.state, policy)
	for i, t := range v.tables {
		if g := &v.state.Segments[i]; t.isCold() || policy.CanEvict(g) {
			bytes += x.savings(g, t)
		}
	}
	return bytes
}

// limitToWatermark returns the StageOptions.LocalBytes with which the segments of a snapshot leave
// the headroom free. The sender may have a larger disk, and nothing is evicted during a staging.
func (l *Ledger) limitToWatermark(localBytes uint64, segments []manifest.Segment) uint64 {
	usage, err := l.DiskUsage()
	if err != nil || usage.HeadroomBytes == 0 {
		return localBytes
	}
	available := subClamped(usage.SpareBytes, usage.HeadroomBytes)
	for _, g := range segments {
		available = subClamped(available, g.Object.Bytes-g.Object.MetaOffset)
	}
	available = max(available, 1) // 0 would mean no limit
	if localBytes == 0 {
		return available
	}
	return min(localBytes, available)
}

// subClamped returns a-b, or 0 if b is greater.
func subClamped(a, b uint64) uint64 { return a - min(a, b) }
