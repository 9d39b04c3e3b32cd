package sim

import (
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

const (
	// bulkEntries is the size of a batch whose segment has a tail larger than marginBytes.
	bulkEntries = 4000
	// bulkBytes is the disk space that one such batch needs, in the log and for its flush.
	bulkBytes = 1 << 20
	// minReclaimable is the space that a full disk must be able to free, for it to have to recover.
	minReclaimable = 64 << 10
)

// crowdOutCore fills the small disks of the core, in some seeds. A ledger of many small entries gets
// large tails, during an outage of the store or not. Another program then takes the space that writes
// could use, in place of the data of many years. The members must get out of that by themselves.
func (w *World) crowdOutCore() {
	if !w.plan.Disks.AreSmall() || w.rand.IntN(2) == 0 {
		return
	}
	if w.rand.IntN(2) == 0 {
		w.bucket.goDown()
	}
	w.writeBulk()
	w.traceFault("another program fills the disks of the core")
	for range 10 {
		for _, r := range w.core() {
			r.takeSpareSpace()
		}
		w.runFor(time.Second + w.plan.Liveness.SyncTime)
	}
	w.bucket.comeBack()
	// No write can advance a time that is ahead of the clocks.
	isTimeRight := w.mostAdvanced().node.Ledger().Time().Before(w.timeOfDay().Add(time.Minute))
	// The entries that advance the time are signed records, so the core needs the signing key.
	canSign := slices.ContainsFunc(w.core(), func(r *replica) bool { return r.node != nil && r.node.SigningStatus().HasKey })
	canThin := isTimeRight && canSign
	mustRecover := !slices.ContainsFunc(w.core(), func(r *replica) bool { return r.reclaimableBytes(canThin) < minReclaimable })
	if mustRecover {
		w.skipTime() // beyond DiskPlan.RecentAge
		w.requireService(afterCrowding)
		w.reach(FullDiskRecovery)
	}
	for _, r := range w.core() {
		r.disk.releaseSpace()
	}
	w.requireService(afterRepair)
}

// writeBulk writes large batches, and waits until each member of the core has them in segments. The last
// batch completes the tile of the previous one, whose tail could not be thinned otherwise.
func (w *World) writeBulk() {
	for batch, entries := range []int{bulkEntries, bulkEntries, 2 * merkle.TileWidth} {
		cmd := &ledger.Command{Principal: "bulk", IsBatch: true, Ops: make([]ledger.WriteOp, entries)}
		for i := range cmd.Ops {
			cmd.Ops[i] = ledger.WriteOp{Op: tlog.OpPut, Key: fmt.Appendf(nil, "bulk/%d/%04d", batch, i), Value: fmt.Appendf(nil, "%x%x", w.rand.Uint64(), w.rand.Uint64())}
		}
		for _, r := range w.nodes {
			r.disk.size += bulkBytes
			r.disk.releaseSpace()
		}
		r, write := w.core()[0], probe{}
		begin := func(deadline time.Time) *node.Pending { return r.node.Driver().Begin(cmd, deadline) }
		w.require(afterLoad, func() bool { return write.hasSucceeded(r, begin) })
	}
	w.require(afterLoad, func() bool {
		return !slices.ContainsFunc(w.core(), func(r *replica) bool {
			return r.node == nil || r.node.Ledger().NextSeq() < w.mostAdvanced().node.Ledger().NextSeq() ||
				r.node.Ledger().Unsealed([]byte("bulk/"), []byte("bulk0")) > 0
		})
	})
}

// takeSpareSpace takes the space that writes could use on the machine's disk, and a little of the reserve.
func (r *replica) takeSpareSpace() {
	if r.node == nil {
		return
	}
	usage, err := r.node.Ledger().DiskUsage()
	if err == nil && usage.SpareBytes > 0 {
		r.disk.isCrowdedOut = true
		r.disk.mem.SetLimit(int64(usage.TotalBytes-usage.SpareBytes) - blockBytes)
	}
}

// reclaimableBytes returns a lower bound for the space that evictions, and optionally thin tails, can free.
func (r *replica) reclaimableBytes(canThin bool) (bytes int64) {
	if r.node == nil {
		return 0
	}
	l := r.node.Ledger()
	for _, g := range l.Placements() {
		tail := int64(g.Bytes - g.DataBytes)
		file, err := r.disk.mem.Stat(path.Join(segmentDir, tlog.SegmentID(g.FirstSeq, g.LastSeq)+".meta"))
		isWhole := err == nil && file.Size == tail
		hasLaterTile := g.LastSeq+merkle.TileWidth < l.Candidate().TreeSize
		switch {
		case !g.Cold:
			// An eviction adds derived files, and rounds the tail up.
			bytes += int64(g.DataBytes) - 16*int64(g.Entries) - 4*blockBytes
		case canThin && isWhole && hasLaterTile && g.Entries >= bulkEntries:
			bytes += int64(g.Entries)*merkle.HashSize - maxThinTailBytes
		}
	}
	return bytes
}
