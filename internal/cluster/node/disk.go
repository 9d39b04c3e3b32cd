package node

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/storage/diskspace"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

const (
	// spaceRefreshInterval is the maximum age of the free space estimate.
	spaceRefreshInterval = time.Second
	// minRefreshBytes and maxRefreshBytes bound how much the log can grow before the estimate is
	// refreshed.
	minRefreshBytes, maxRefreshBytes = 1 << 20, 16 << 20
	// The default reserve is the size of the file system divided by defaultReserveDivisor, up to
	// maxDefaultReserve.
	defaultReserveDivisor, maxDefaultReserve = 100, 1 << 30
)

const (
	// minFreeBytes is the disk space that the log always leaves free, for the manifest and for
	// segments that are larger than estimated.
	minFreeBytes = 16 << 20
	// scratchMarginBytes is the space beyond the reserve that the ledger's scratch files leave free.
	scratchMarginBytes = 4 * maxRefreshBytes
	// ownCommandBytes is the log space that client writes leave for the node's own entries: seals,
	// segment records, and the hard state and first entry of a new term. Without it, a full log
	// could never be sealed and trimmed.
	ownCommandBytes = 4 << 10
)

// UnmeteredDirs returns the subdirectories of a data directory that hold the default object store
// and key store. They are the diskspace.Options.Skip of a node.
func UnmeteredDirs() []string { return []string{"cold", "subject-keys"} }

// minFreeBytes returns the constant of that name, unless a test has lowered it.
func (o *Options) minFreeBytes() int64 {
	return int64(o.thresholds.Value("node.minFreeBytes", minFreeBytes))
}

// diskSpace is a cached estimate of the free disk space, so that writes need not query the file
// system. The log cleaner refreshes it, and any goroutine may read it.
//
// Client writes must leave a reserve free, which is used to flush the memtables, for compactions
// and evictions, and for the log files of a new term or a restart. The disk becomes low when less
// than the reserve is free, and recovers when the free space exceeds the reserve by one eighth. The
// log releases its unneeded files before the disk is declared low.
type diskSpace struct {
	opts  *Options
	meter *diskspace.Meter // beneath opts.FS, whose Space it corrects for a quota

	known   atomic.Bool // the file system has reported its free space
	free    atomic.Int64
	reserve atomic.Int64
	low     atomic.Bool
	missing atomic.Int64                     // bytes to free before the disk is no longer low
	written atomic.Int64                     // bytes appended to the log since the last refresh
	usage   atomic.Pointer[ledger.DiskUsage] // nil before the first refresh

	// Owned by the log cleaner, and by Open before that starts.
	refreshedAt time.Time
	refreshed   bool
}

// isStale reports whether the estimate needs a refresh.
func (s *diskSpace) isStale(now time.Time) bool {
	return !s.refreshed || now.Sub(s.refreshedAt) >= spaceRefreshInterval ||
		now.Before(s.refreshedAt) || s.hasOutgrownEstimate()
}

// hasOutgrownEstimate reports whether the log has grown enough to require a refresh.
func (s *diskSpace) hasOutgrownEstimate() bool {
	margin := (s.free.Load() - s.reserve.Load()) / 4
	least := int64(s.opts.thresholds.Value("node.minRefreshBytes", minRefreshBytes))
	return s.written.Load() >= min(max(margin, least), maxRefreshBytes)
}

// spareBytes returns the free space beyond the reserve. If the free space is unknown, it returns
// the maximum, because treating the disk as full would cause segment files to be evicted.
func (s *diskSpace) spareBytes() uint64 {
	if !s.known.Load() {
		return ^uint64(0)
	}
	return uint64(max(0, s.free.Load()-s.reserve.Load()))
}

// lastUsage returns the ledger's view of the disk as of the last refresh.
func (s *diskSpace) lastUsage() ledger.DiskUsage {
	if usage := s.usage.Load(); usage != nil {
		return *usage
	}
	return ledger.DiskUsage{}
}

// compactionBytes returns the space that a compaction can have on this node.
func (s *diskSpace) compactionBytes() uint64 { return s.lastUsage().CompactionBytes }

// scratchBytes returns the space for the ledger's scratch files, or 0 if the free space is unknown.
func (s *diskSpace) scratchBytes() uint64 {
	if !s.known.Load() {
		return 0
	}
	return uint64(max(0, s.free.Load()-s.reserve.Load()-scratchMarginBytes))
}

// diskMonitor tracks whether the local disk has space for the log. It is safe for concurrent use,
// except where noted.
type diskMonitor struct {
	opts        *Options
	log         *wal.Log
	ledger      *ledger.Ledger
	space       *diskSpace
	descriptors *descriptorMonitor
	inbox       *inbox
	tier        *tier.Daemon

	logFull          atomic.Bool  // the last attempt to allocate log space failed
	blockedBytes     atomic.Int64 // the size of the log file that the log writer waits for, or 0
	droppedBytes     atomic.Int64 // the same for the entries that appendGate has dropped
	unpersistedBytes atomic.Int64 // commands that the log writer has not made durable yet
	proposedBytes    atomic.Int64 // commands that were proposed or received, and are not in a Ready yet
}

// refreshFreeSpace updates the estimate if it is stale, and calls reclaim before it declares the
// disk low. If the file system does not report its free space, the disk is assumed to have space,
// and operations that fail are retried. Only the log cleaner may call it.
func (d *diskMonitor) refreshFreeSpace(reclaim func() bool) {
	s, now := d.space, d.opts.Now()
	if !s.isStale(now) {
		return
	}
	s.written.Store(0)
	s.refreshedAt, s.refreshed = now, true
	d.descriptors.record(d.descriptors.probe())
	s.meter.Refresh(s.low.Load() || d.logFull.Load())
	d.refreshUsage() // The reserve depends on it.
	free, need, hysteresis, err := d.measureSpace()
	// Delete scratch files before the reserve is reached, because writes continue until the next
	// refresh.
	if err == nil && free < need+hysteresis+scratchMarginBytes && d.ledger.DropScratch() {
		d.refreshUsage()
		free, need, hysteresis, err = d.measureSpace()
	}
	if err == nil && free < need+hysteresis && reclaim() {
		d.refreshUsage()
		free, need, hysteresis, err = d.measureSpace()
	}
	// After an error all figures are 0, so that a disk does not stay low on an outdated estimate.
	s.free.Store(free)
	s.reserve.Store(need)
	s.known.Store(err == nil)
	s.missing.Store(max(0, need+hysteresis-free))
	low := free < need+hysteresis
	if s.low.Swap(low) == low {
		return
	}
	d.inbox.wake() // to notify the leader
	if low {
		d.opts.Logger.Error("this node is low on disk space", "dir", d.opts.Dir, "free_bytes", free,
			"reserve_bytes", need)
	} else {
		d.opts.Logger.Info("this node has disk space again", "dir", d.opts.Dir, "free_bytes", free,
			"reserve_bytes", need)
	}
}

// refreshUsage updates the ledger's view of the disk, and wakes the tier daemon near the watermark.
func (d *diskMonitor) refreshUsage() {
	usage, _ := d.ledger.DiskUsage() // A disk that cannot be measured sets no limits.
	d.space.usage.Store(&usage)
	if !usage.IsNearWatermark() {
		return
	}
	// Spare log files only save allocations, which is not worth much of a small disk.
	if uint64(d.log.Surplus()) > usage.HeadroomBytes/4 {
		d.log.RemoveSurplus()
	}
	d.tier.Wake()
}

// measureSpace returns the free space and the space that must be free. If the disk is marked as low
// on space, hysteresis is the additional free space needed to clear that mark.
func (d *diskMonitor) measureSpace() (free, need, hysteresis int64, err error) {
	usage, err := d.opts.FS.Space(d.opts.Dir)
	if err != nil {
		return 0, 0, 0, err
	}
	reserve := baseReserve(d.opts, d.log, usage.Total)
	if awaited := d.awaitedBytes(); awaited > 0 {
		// A log that waits for more than the reserve has must still cause evictions.
		reserve = max(reserve, awaited+d.opts.minFreeBytes())
	}
	if d.space.low.Load() {
		hysteresis = reserve / 8
	}
	return int64(min(usage.Free, 1<<62)), reserve + d.segmentBytes(), hysteresis, nil
}

// awaitedBytes returns the size of the log file that entries are waiting for, or 0.
func (d *diskMonitor) awaitedBytes() int64 { return max(d.blockedBytes.Load(), d.droppedBytes.Load()) }

// segmentBytes returns the space that must stay free to flush the memtables and to evict segments.
func (d *diskMonitor) segmentBytes() int64 {
	return d.ledger.UnflushedBytes() + int64(d.space.lastUsage().EvictionBytes)
}

// baseReserve returns the reserve for a file system of total bytes, excluding the space to flush
// the memtables. The default includes one log file, which a node needs to get through an election.
func baseReserve(opts *Options, log *wal.Log, total uint64) int64 {
	if opts.DiskReserveBytes > 0 {
		return opts.DiskReserveBytes
	}
	return max(int64(min(total/defaultReserveDivisor, maxDefaultReserve)), opts.minFreeBytes()+log.FileBytes())
}

// describeLowDisk describes this node's lack of space. It returns "" if the disk is not low.
func (d *diskMonitor) describeLowDisk() string {
	if !d.space.low.Load() {
		return ""
	}
	text := fmt.Sprintf("%d bytes are free on the disk of node %d, which reserves %d for segments and its log",
		d.space.free.Load(), d.opts.NodeID, d.space.reserve.Load())
	if d.space.meter.IsLimited() {
		text += " (its file system reports more but rejects allocations, as under a quota)"
	}
	return text
}

// logBytesNeeded returns the log space needed for a batch of count client commands with a total of
// size bytes, plus everything that is not durable yet.
func (d *diskMonitor) logBytesNeeded(size, count int) int64 {
	return d.unpersistedBytes.Load() + d.proposedBytes.Load() + int64(size) +
		int64(count+1)*logOverheadBytes + ownCommandBytes
}

// fitsInLog reports whether a batch fits in the log without allocating a file. The last
// preallocated file is counted only if there is space to replace it. A restart after a crash needs
// a new file, and may find no other space.
func (d *diskMonitor) fitsInLog(size, count int) bool {
	need := d.logBytesNeeded(size, count)
	return need <= d.log.ActiveCapacity() ||
		(need <= d.log.Capacity() && (d.log.Spares() > 1 || d.checkSpaceForFile(d.log.FileBytes()) == nil))
}

// checkSpaceForFile returns an error if a log file of the given size would leave too little space
// to flush the memtables and to evict segments. A flush allows older log files to be removed, which
// makes space for the next file. Space that the log could release is counted as free. If the file
// system does not report its free space, the check passes.
func (d *diskMonitor) checkSpaceForFile(bytes int64) error {
	space, err := d.opts.FS.Space(d.opts.Dir)
	segments := d.opts.minFreeBytes() + d.segmentBytes()
	if err != nil || space.Free+uint64(d.log.Surplus()) >= uint64(bytes+segments) {
		return nil
	}
	return fmt.Errorf("not enough disk space: a log file of %d bytes and a reserve of %d for segments do not fit in %d free bytes", bytes, segments, space.Free)
}

// recordAllocation records the result of the last attempt to allocate log space.
func (d *diskMonitor) recordAllocation(err error) {
	if vfs.IsNoDescriptor(err) { // this error gives no information about disk space
		d.descriptors.record(err)
		return
	}
	if was := d.logFull.Swap(err != nil); was == (err != nil) {
		return
	}
	if err != nil {
		d.opts.Logger.Error("no space for the next log file; writes are refused once the current one is full", "error", err)
	} else {
		d.opts.Logger.Info("the log has space again")
	}
}
