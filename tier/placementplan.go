package tier

import (
	"cmp"
	"slices"
)

// This file decides which files a node evicts and fetches. It performs no I/O: the placer gathers the
// facts and carries out the plan.

// spareBytes is the free space to maintain on top of the node's reserve. With less free space, even
// files that a RegionRule keeps are evicted. A fetch must leave twice as much space free, to avoid
// thrashing.
const spareBytes = 64 << 20

// placement describes a segment to evict or fetch.
type placement struct {
	id        string
	bytes     uint64 // file or object size
	tailBytes uint64 // the part of bytes that stays on disk after an eviction
	reads     uint64 // within heatWindow
	firstSeq  uint64
	failures  int // consecutive failed evictions
}

// segmentFacts describes a segment at the start of a round.
type segmentFacts struct {
	placement
	verdict   verdict // undecided without a RegionRule
	coldReads uint64  // the part of reads that went to the store

	isCold       bool // it has no local file
	hasObject    bool
	isPinned     bool
	isEvictable  bool // see placer.canEvict
	isHeld       bool // an eviction would free nothing yet (ledger.Placed.IsHeld)
	isYoung      bool // its newest entry has not reached Options.MinAge
	isBackingOff bool // its last eviction failed too recently for another attempt
}

// diskFacts describes the disk, and the policy for it, at the start of a round.
type diskFacts struct {
	freeBytes       uint64 // see Host.FreeBytes
	missingBytes    uint64 // see Host.MissingBytes
	recoveryMargin  uint64 // what a full disk frees beyond missingBytes
	shortageBytes   uint64 // the space to free for the watermark
	fetchableBytes  uint64 // the space that downloads may take
	storeSharesDisk bool

	maxLocalBytes uint64 // 0 for no limit
	fetchReads    int    // see Options.FetchReads
	hasRegionRule bool
}

// A movePlan is the work of one round.
type movePlan struct {
	// evictions are made in order, until they have freed excessBytes.
	evictions   []placement
	excessBytes uint64
	// unwanted has the IDs of the evictions, and of the files that would be among them if they did not
	// have to wait.
	unwanted []string
	fetches  []placement
	// needsUploads indicates that the disk is full, and that too few of its files have an object.
	needsUploads bool
}

// planMoves chooses the files to evict and the objects to fetch in one round.
func planMoves(segments []segmentFacts, disk diskFacts) movePlan {
	local := localBytes(segments)
	switch {
	case disk.missingBytes > 0:
		return planRecovery(segments, disk)
	case disk.hasRegionRule:
		return planRegionMoves(segments, disk)
	case disk.shortageBytes > 0:
		return planEvictions(segments, disk.shortageBytes, disk.freeBytes, anyAge)
	case disk.maxLocalBytes > 0 && local > disk.maxLocalBytes:
		return planEvictions(segments, local-disk.maxLocalBytes, disk.freeBytes, onlyOld)
	}
	available := disk.fetchableBytes
	if disk.maxLocalBytes > 0 {
		available = min(available, disk.maxLocalBytes-local)
	}
	return movePlan{fetches: planFetches(segments, available, disk.fetchReads)}
}

func localBytes(segments []segmentFacts) (total uint64) {
	for _, g := range segments {
		if !g.isCold {
			total += g.bytes
		}
	}
	return total
}

// An ageLimit indicates whether Options.MinAge applies to an eviction.
type ageLimit bool

const anyAge, onlyOld ageLimit = false, true

// planEvictions chooses the files that are evicted to free excessBytes. Files are ordered least read
// first, and then oldest first. A file whose eviction failed is skipped during its backoff and then
// ordered last. Files that are held are left for a later round.
func planEvictions(segments []segmentFacts, excessBytes, freeBytes uint64, age ageLimit) movePlan {
	plan := movePlan{excessBytes: excessBytes}
	for _, g := range segments {
		if !g.isEvictable {
			continue
		}
		plan.unwanted = append(plan.unwanted, g.id)
		mustWait := (age == onlyOld && g.isYoung) || g.isBackingOff || g.isHeld
		if !mustWait {
			plan.evictions = append(plan.evictions, g.placement)
		}
	}
	// An eviction writes a metadata tail before it frees anything. If the tail of a large file would
	// cut into the reserve, smaller files must make space for it first.
	slices.SortFunc(plan.evictions, func(a, b placement) int {
		return cmp.Or(cmp.Compare(a.failures, b.failures), cmp.Compare(max(a.tailBytes, freeBytes), max(b.tailBytes, freeBytes)),
			cmp.Compare(a.reads, b.reads), cmp.Compare(a.firstSeq, b.firstSeq))
	})
	return plan
}

// planRecovery plans a round on a full disk. It evicts files of any age. If too few have an object, the
// leader must upload the others.
func planRecovery(segments []segmentFacts, disk diskFacts) movePlan {
	plan := planEvictions(segments, disk.missingBytes+disk.recoveryMargin, disk.freeBytes, anyAge)
	stillMissing := disk.missingBytes
	for _, e := range plan.evictions {
		stillMissing = subClamped(stillMissing, e.bytes)
	}
	couldBecomeEvictable := func(g segmentFacts) bool { return !g.hasObject && !g.isPinned }
	plan.needsUploads = stillMissing > 0 && !disk.storeSharesDisk && slices.ContainsFunc(segments, couldBecomeEvictable)
	return plan
}

// planFetches chooses the cold segments that are pinned or have at least minReads reads, most read
// first, up to available bytes. A negative minReads disables fetching.
func planFetches(segments []segmentFacts, available uint64, minReads int) (fetches []placement) {
	if minReads < 0 {
		return nil
	}
	var wanted []placement
	for _, g := range segments {
		// A pinned segment is cold if this node adopted a compaction that had an evicted input.
		if g.isCold && (g.coldReads >= uint64(minReads) || g.isPinned) {
			g.reads = g.coldReads
			wanted = append(wanted, g.placement)
		}
	}
	slices.SortFunc(wanted, func(a, b placement) int {
		return cmp.Or(cmp.Compare(b.reads, a.reads), cmp.Compare(a.firstSeq, b.firstSeq))
	})
	for _, p := range wanted {
		if p.bytes <= available {
			fetches = append(fetches, p)
			available -= p.bytes
		}
	}
	return fetches
}

// planRegionMoves plans a round for a node with a RegionRule.
func planRegionMoves(segments []segmentFacts, disk diskFacts) movePlan {
	unwanted, fetches := planByRule(segments, disk.maxLocalBytes, disk.freeBytes)
	plan := movePlan{fetches: fetches}
	for _, g := range unwanted {
		plan.excessBytes += g.bytes
		plan.unwanted = append(plan.unwanted, g.id)
		if !g.isBackingOff {
			plan.evictions = append(plan.evictions, g.placement)
		}
	}
	return plan
}

// planByRule evicts every evictable file that the rule does not select. It evicts other files only when
// space is short, ordered by fewest failures, then by verdict, then by fewest reads. limit caps the
// total file size unless it is 0, and free is the available disk space. Kept segments are fetched newest
// first, space permitting.
func planByRule(segments []segmentFacts, limit, free uint64) (evictions []segmentFacts, fetches []placement) {
	local := localBytes(segments)
	over, available := subClamped(spareBytes, free), subClamped(free, 2*spareBytes)
	if limit > 0 {
		over, available = max(over, subClamped(local, limit)), min(available, subClamped(limit, local))
	}
	for _, g := range slices.Backward(segments) {
		if g.isCold && g.verdict == kept && g.bytes <= available {
			fetches = append(fetches, g.placement)
			available -= g.bytes
		}
	}
	inEvictionOrder := slices.SortedStableFunc(slices.Values(segments), func(a, b segmentFacts) int {
		return cmp.Or(cmp.Compare(a.failures, b.failures), cmp.Compare(a.verdict, b.verdict), cmp.Compare(a.reads, b.reads))
	})
	for _, g := range inEvictionOrder {
		if g.isEvictable && (g.verdict == released || over > 0) {
			evictions = append(evictions, g)
			over = subClamped(over, g.bytes)
		}
	}
	return evictions, fetches
}

// subClamped returns a-b, or 0 if b is greater.
func subClamped(a, b uint64) uint64 { return a - min(a, b) }
