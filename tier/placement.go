package tier

import (
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tlog"
)

// A placer decides which segments have a file on this node's disk. In each round it gathers the facts
// for planMoves (placementplan.go). It then works through the plan with evictions (eviction.go),
// thinnings (thinning.go) and fetches (fetch.go).
type placer struct {
	*env
	owner   *ownerChecker
	disk    *diskGauge
	refills *refiller

	heat heat
	// verdicts holds the decisions of Options.Region so far. classifySegments replaces the map,
	// which is otherwise immutable.
	verdicts       map[manifest.Range]verdict
	nextEarlyRound time.Time // the earliest start of a round for the watermark

	// The rest of the current round's plan.
	evictions   []placement // eviction candidates, in order
	excessBytes uint64      // the space that evictions must still free
	thinnings   []string    // IDs of the segments whose metadata tails to thin, in order
	fetches     []placement // objects to fetch, in order

	evictionFailures            map[string]*failure // by segment ID, if the last eviction failed
	evictionStreak, fetchStreak failureStreak
}

const (
	// earlyRoundPause is the time between two early rounds, unless the first has evicted a file.
	earlyRoundPause = time.Second
	// fullDiskPause is the further time between the rounds of a full disk that has nothing to evict.
	fullDiskPause = 2 * time.Second
)

// next returns the next eviction, thinning or fetch, or nil. The batches are those of the requests.
func (j *placer) next(batches []*evictionBatch) *task {
	if w := j.nextEviction(batches); w != nil {
		return w
	}
	if w := j.nextThinning(); w != nil {
		return w
	}
	return j.nextFetch()
}

// planRound replaces the plan. It reports whether a full disk needs the leader to upload segments.
func (j *placer) planRound(publishedSize uint64, now time.Time) (needsUploads bool) {
	placed := j.host.Ledger().Placements()
	j.heat.addReads(placed, now)
	segments := make([]segmentFacts, len(placed))
	for i := range placed {
		segments[i] = j.describe(&placed[i], now)
	}
	plan := planMoves(segments, j.describeDisk())
	j.evictions, j.excessBytes, j.fetches = plan.evictions, plan.excessBytes, plan.fetches

	// A failure is reported only while its move is still wanted.
	failures := make(map[string]*failure)
	for _, id := range plan.unwanted {
		if f := j.evictionFailures[id]; f != nil {
			failures[id] = f
		}
	}
	j.evictionFailures = failures
	if len(j.fetches) == 0 {
		j.recordResult(jobFetch, nil)
	}
	j.planThinnings(publishedSize)
	return plan.needsUploads
}

// describe gathers the facts about one segment.
func (j *placer) describe(p *ledger.Placed, now time.Time) segmentFacts {
	g := segmentFacts{
		placement:   placement{id: tlog.SegmentID(p.FirstSeq, p.LastSeq), firstSeq: p.FirstSeq, bytes: p.Bytes, tailBytes: p.Bytes - p.DataBytes},
		verdict:     j.verdictOn(p),
		isCold:      p.Cold,
		hasObject:   p.Object.Exists(),
		isPinned:    j.opts.isPinned(p),
		isEvictable: j.canEvict(p),
		isHeld:      p.IsHeld,
	}
	g.reads, g.coldReads = j.heat.recentReads(p.FirstSeq, now)
	if g.isEvictable && j.opts.MinAge != 0 {
		g.isYoung = j.host.Overdue(now, p.LastSeq, p.LastTime, j.opts.MinAge) < 0
	}
	if f := j.evictionFailures[g.id]; f != nil {
		g.failures, g.isBackingOff = f.failures, now.Before(f.until)
	}
	return g
}

// describeDisk gathers the facts about the disk and the policy for it.
func (j *placer) describeDisk() diskFacts {
	return diskFacts{
		freeBytes:       j.host.FreeBytes(),
		missingBytes:    j.host.MissingBytes(),
		recoveryMargin:  uint64(j.opts.thresholds.Value("tier.spareBytes", spareBytes)),
		shortageBytes:   j.disk.shortage(),
		fetchableBytes:  j.disk.fetchableBytes(),
		storeSharesDisk: j.disk.sharesDisk,
		maxLocalBytes:   uint64(max(0, j.opts.MaxLocalBytes)),
		fetchReads:      j.opts.FetchReads,
		hasRegionRule:   j.opts.Region != nil,
	}
}

// canEvict reports whether a segment is local, is unpinned and has an object that is not known to be
// missing or corrupt.
func (j *placer) canEvict(p *ledger.Placed) bool {
	return !p.Cold && p.Object.Exists() && !j.refills.hasGap(p.Object) && !j.opts.isPinned(p) &&
		!j.scrubber.HasCorruptObject(tlog.SegmentID(p.FirstSeq, p.LastSeq))
}

// dropEvictions abandons the moves of this round that would remove data from the disk.
func (j *placer) dropEvictions() { j.evictions, j.thinnings = nil, nil }

// dropPlan abandons all moves of this round.
func (j *placer) dropPlan() {
	j.dropEvictions()
	j.fetches = nil
}

// noteRound records that a round starts.
func (j *placer) noteRound(now time.Time) { j.nextEarlyRound = now.Add(earlyRoundPause) }

// needsEarlyRound reports whether the disk is below its watermark, and a round could free space.
func (j *placer) needsEarlyRound(publishedSize uint64, now time.Time) bool {
	isEvicting := j.running[jobEvict] > 0 || (len(j.evictions) > 0 && j.excessBytes > 0)
	if j.disk.shortage() == 0 || isEvicting || now.Before(j.nextEarlyRound) {
		return false
	}
	if j.disk.lacksSpace() && now.Sub(j.nextEarlyRound) >= fullDiskPause {
		return true // The round asks for uploads, and finds out when a failing store is back.
	}
	if len(j.thinnings) == 0 && len(j.host.Ledger().DueThinnings(j.disk.usage, publishedSize)) > 0 {
		return true
	}
	isRuleSuspended := j.host.FreeBytes() < spareBytes
	return slices.ContainsFunc(j.host.Ledger().Placements(), func(p ledger.Placed) bool {
		return j.canEvict(&p) && !p.IsHeld && (j.verdictOn(&p) != kept || isRuleSuspended)
	})
}
