package sim

import (
	"fmt"
	"math/rand/v2"
	"path"
	"time"
)

// In some seeds with a store, disks hold little more than a member cannot do without. They grow with
// the ledger, as if an operator followed the sizing guide, so the necessary data always fits. A member
// stays within its disk only by evicting at the watermark, and fills it during an outage of the store.

// DiskPlan holds the disk sizes of a seed. The zero value leaves all disks unlimited.
type DiskPlan struct {
	// Extra is the space beyond the necessary data, by node ID modulo its length.
	Extra     []int64
	RecentAge time.Duration // the age below which a segment keeps its whole tail
	// FinalOutage is how long before the end of the random faults the store goes down; 0 if it does not.
	FinalOutage time.Duration
	ThinEntries int // the size from which a segment can have a thin tail
}

// AreSmall reports whether the disks are limited.
func (p *DiskPlan) AreSmall() bool { return len(p.Extra) > 0 }

const (
	// marginBytes replaces the margins of 16 MiB that a node leaves free.
	marginBytes = 96 << 10
	// ampleBytes is more than any run writes.
	ampleBytes = 64 << 20
	blockBytes = 4 << 10
	// maxThinTailBytes covers the tiles that a thin tail keeps, whatever the size of its segment.
	maxThinTailBytes = 48 << 10
)

// drawSmallDisks decides, from its own random source, whether disks are small.
func drawSmallDisks(r *rand.Rand, p *Plan) {
	// Corruption needs a member that keeps every file, and the values of slow links fit on no small disk.
	if !p.Store.On || p.Bandwidth > 0 || r.IntN(2) == 0 {
		return
	}
	for _, c := range []Class{Rot, BadSector, StoreRot, BadObject, StoreCorruptUpload} {
		p.Rate[c] = 0
	}
	// Only the watermark and a full disk evict.
	p.Store.MaxLocalBytes, p.Rate[Tiering], p.Reserve = 0, 0, 0
	p.Store.MinAge = pick(r, p.Store.MinAge, time.Hour)
	p.Rate[StoreOutage] = max(p.Rate[StoreOutage], 0.03)
	p.Disks = DiskPlan{
		Extra:       pick(r, []int64{0}, []int64{0, 256 << 10, 1 << 20}, []int64{0, ampleBytes, ampleBytes}),
		RecentAge:   pick(r, 2*time.Second, storeJump/2),
		FinalOutage: pick(r, 0, 20*time.Second, 50*time.Second),
		ThinEntries: pick(r, 512, 2048),
	}
}

// mayHaveFullDisk reports whether any disk of the run is limited at some time.
func (w *World) mayHaveFullDisk() bool {
	return w.plan.Rate[FullDisk] > 0 || w.plan.Disks.AreSmall() || w.hasKeptDiskFull
}

// resizeDisks lets the small disks grow with the ledger, and keeps full disks full.
func (w *World) resizeDisks() {
	if w.isHealed {
		return
	}
	w.runAfter(time.Second, w.resizeDisks)
	var necessary int64
	if w.plan.Disks.AreSmall() {
		necessary = w.estimateNecessaryBytes()
	}
	for _, r := range w.nodes {
		d := &r.disk
		if extra := w.plan.Disks.Extra; necessary > 0 {
			d.size = max(d.size, necessary+extra[r.id%uint64(len(extra))])
		}
		switch {
		case r.lasting == staysFull:
			d.mem.SetLimit(max(1, d.mem.Used()))
		case r.lasting == staysAtReserve:
			r.leaveHalfOfReserve()
		case !d.isCrowdedOut:
			d.mem.SetLimit(d.size)
		}
	}
}

// estimateNecessaryBytes returns an upper bound for the space that a member needs with a healthy store.
func (w *World) estimateNecessaryBytes() int64 {
	p := &w.plan
	// The memtables are on the disk twice, in the log and as the reserve for their flush.
	bytes := marginBytes + 4*p.LogBytes + 2*4*p.SealBytes
	r := w.mostAdvanced()
	if r == nil {
		return bytes
	}
	manifest, _ := r.disk.mem.Stat(manifestFile)
	bytes += 2 * manifest.Size // while it is replaced
	var largestTail int64
	for _, g := range r.node.Ledger().Placements() {
		tail := int64(g.Bytes - g.DataBytes)
		if g.Entries >= uint64(p.Disks.ThinEntries) {
			tail = max(tail, maxThinTailBytes)
		}
		largestTail = max(largestTail, tail)
		// The tail, a filter, a digest list, proof blocks and a part of the key index.
		bytes += tail + 16*int64(g.Entries) + 4*blockBytes
	}
	const keyIndexFiles = 16
	return bytes + largestTail + keyIndexFiles*2*blockBytes // One tail is there twice while it is replaced.
}

// describeUsage lists the KiB that each kind of file takes on the disk.
func (d *disk) describeUsage() string {
	byKind := make(map[string]int64)
	var addFiles func(dir string)
	addFiles = func(dir string) {
		names, _ := d.mem.List(dir)
		for _, name := range names {
			addFiles(path.Join(dir, name))
			info, _ := d.mem.Stat(path.Join(dir, name))
			byKind[path.Base(dir)+path.Ext(name)] += (info.Size + blockBytes - 1) / blockBytes * blockBytes >> 10
		}
	}
	addFiles(dataDir)
	space, _ := d.mem.Space(dataDir)
	return fmt.Sprintf("%d of %d KiB free, used by %v", space.Free>>10, space.Total>>10, byKind)
}
