package ledger

import (
	"math/bits"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/ledger/manifest"
)

const (
	// DefaultFanIn is the default for Options.CompactFanIn.
	DefaultFanIn = 4
	// MaxFanIn limits the inputs of one compaction, each of which needs its own block buffer.
	MaxFanIn = 64
)

// A planSegment is a recorded segment as seen by the compaction planner.
type planSegment struct {
	manifest.Range
	bytes    uint64
	eligible bool // installed locally as recorded, and not part of a pending compaction
}

// compactionLimits constrains a compaction plan.
type compactionLimits struct {
	FanIn      int    // minimum number of inputs
	MaxFanIn   int    // maximum number of inputs
	MaxBytes   uint64 // maximum size of the output
	MaxEntries uint64
	Space      uint64 // disk space that all pending compactions may need; 0 for no limit
}

// allows reports whether one compaction may have inputs of this total size.
func (l compactionLimits) allows(bytes, entries uint64) bool {
	return bytes <= l.MaxBytes && entries <= l.MaxEntries && l.fits(compactionNeed(bytes, entries))
}

func (l compactionLimits) fits(need uint64) bool { return l.Space == 0 || need <= l.Space }

// planCompaction returns up to limit ranges of adjacent segments to compact, most useful first. It
// is a pure function.
//
// Adjacent segments are compacted when no single segment dominates: their total size must be at
// least 3/4 × FanIn times the largest. Each compaction therefore moves its entries to a segment
// larger by that factor, which keeps write amplification logarithmic in the ledger's size. When
// nothing more can be compacted, sizes mostly decrease from oldest to newest, so the segment count
// is logarithmic too. An unlucky size order could leave more segments, so MaxFanIn adjacent
// segments are compacted regardless of size. The compaction of the smallest segments comes first,
// because it is cheapest and removes the most segments.
func planCompaction(parts []planSegment, limits compactionLimits, limit int) []manifest.Range {
	parts = append([]planSegment(nil), parts...)
	var out []manifest.Range
	for len(out) < limit {
		from, n := bestWindow(parts, limits)
		if n == 0 {
			break
		}
		out = append(out, spanOf(parts[from:from+n]))
		for i := range n {
			parts[from+i].eligible = false
		}
	}
	return out
}

func spanOf(parts []planSegment) manifest.Range {
	return manifest.Range{FirstSeq: parts[0].FirstSeq, LastSeq: parts[len(parts)-1].LastSeq}
}

// bestWindow returns the first index and the length of the best compaction. n is 0 if there is
// none.
func bestWindow(parts []planSegment, limits compactionLimits) (from, n int) {
	bestTier := 0
	for i := range parts {
		var total, largest uint64
		for k := 1; k <= limits.MaxFanIn && i+k <= len(parts); k++ {
			p := &parts[i+k-1]
			total += p.bytes
			largest = max(largest, p.bytes)
			entries := p.LastSeq - parts[i].FirstSeq + 1
			if !p.eligible || !limits.allows(total, entries) {
				break
			}
			isBalanced := k >= limits.FanIn && (k == limits.MaxFanIn || 4*total >= 3*uint64(limits.FanIn)*largest)
			// If the disk limits the size of segments, FanIn of them may never fit. Fewer are then
			// enough, or segments would stay at a small part of the size that the disk allows.
			isLastThatFits := !limits.fits(2*compactionNeed(total, entries)) && 2*total >= 3*largest
			if !isBalanced && !isLastThatFits {
				continue
			}
			// Among windows of equal tier and length, keep the first, which is the oldest.
			if tier := bits.Len64(largest); n == 0 || tier < bestTier || (tier == bestTier && k > n) {
				from, n, bestTier = i, k, tier
			}
		}
	}
	return from, n
}

// planFullCompaction returns the compactions that leave as few segments as the limits allow, oldest
// first.
func planFullCompaction(parts []planSegment, limits compactionLimits, limit int) []manifest.Range {
	var out []manifest.Range
	for i := 0; i < len(parts) && len(out) < limit; {
		n, total := 0, uint64(0)
		for n < limits.MaxFanIn && i+n < len(parts) {
			p := &parts[i+n]
			total += p.bytes
			if !p.eligible || !limits.allows(total, p.LastSeq-parts[i].FirstSeq+1) {
				break
			}
			n++
		}
		if n > 1 {
			out = append(out, spanOf(parts[i:i+n]))
		}
		i += max(n, 1)
	}
	return out
}

// keepAffordable returns the planned compactions that fit on the disk together with the pending ones.
func keepAffordable(parts []planSegment, pending, planned []manifest.Range, limits compactionLimits) (kept []manifest.Range) {
	var total uint64
	for _, span := range pending {
		// One that does not fit by itself may never start, and must not block the others.
		if need := needOfSpan(parts, span); limits.fits(need) {
			total += need
		}
	}
	for _, span := range planned {
		if need := needOfSpan(parts, span); limits.fits(total + need) {
			total += need
			kept = append(kept, span)
		}
	}
	return kept
}

// excludeUnlessOversized makes the inputs of an abandoned compaction ineligible. If its size explains
// the failure, they stay eligible for smaller compactions.
func excludeUnlessOversized(parts []planSegment, abandoned manifest.Range, limits compactionLimits) {
	if !limits.fits(needOfSpan(parts, abandoned)) {
		return
	}
	for i := range parts {
		if parts[i].isWithin(abandoned) {
			parts[i].eligible = false
		}
	}
}

// needOfSpan returns the disk space that the compaction of the parts within span needs.
func needOfSpan(parts []planSegment, span manifest.Range) uint64 {
	var bytes uint64
	for _, p := range parts {
		if p.isWithin(span) {
			bytes += p.bytes
		}
	}
	return compactionNeed(bytes, span.LastSeq-span.FirstSeq+1)
}

func (p planSegment) isWithin(span manifest.Range) bool {
	return span.FirstSeq <= p.FirstSeq && p.LastSeq <= span.LastSeq
}

// planSegments returns the recorded segments with their local state. A segment is eligible for
// compaction only if it is installed exactly as recorded. That excludes segments that are not built
// yet, and some segments during log replay.
func (p *partition) planSegments(state *manifest.State) []planSegment {
	out := make([]planSegment, len(p.recorded))
	segments, compactions := state.Segments, p.compactions
	for i, r := range p.recorded {
		out[i].Range = manifest.Range{FirstSeq: r.FirstSeq, LastSeq: r.LastSeq}
		for len(segments) > 0 && segments[0].LastSeq < r.FirstSeq {
			segments = segments[1:]
		}
		for len(compactions) > 0 && compactions[0].LastSeq < r.FirstSeq {
			compactions = compactions[1:]
		}
		if len(segments) == 0 {
			continue
		}
		g := &segments[0]
		out[i].bytes = g.Bytes
		out[i].eligible = g.FirstSeq == r.FirstSeq && g.LastSeq == r.LastSeq &&
			(len(compactions) == 0 || compactions[0].FirstSeq > r.LastSeq)
	}
	return out
}

const (
	// busyFanIn is the factor by which compactionLimits.FanIn grows under heavy write load.
	busyFanIn = 4
	// Write load is heavy when the flusher is busy for at least 1/busyShare of the time.
	busyShare = 6
	// maxFill is the longest interval between full memtables that counts as heavy load, however
	// slow the machine is.
	maxFill = 30 * time.Second
	// A segment with at least this many versions per key comes from a load that overwrites keys.
	overwriteVersions = 4
)

// compactionPace detects write load that is heavy for this machine. Under such load, compactions
// are proposed later and have more inputs, so each entry is rewritten fewer times while the CPU is
// busy. This affects only what a leader proposes, never what a replica builds.
//
// A load that overwrites keys is exempt. The segments of such a load all have the same keys, so a
// scan reads each key from every segment. A backlog of these segments would multiply the cost of
// reads.
type compactionPace struct {
	mu         sync.Mutex
	last       time.Time     // when the last full memtable was flushed; guarded by mu
	gap        time.Duration // interval between the last two such flushes; guarded by mu
	flushTime  time.Duration // duration of the last flush; guarded by mu
	overwrites bool          // the last segment has many versions per key; guarded by mu
}

// recordFlush records the flush of a full memtable with these numbers of entries and distinct keys.
func (p *compactionPace) recordFlush(now time.Time, took time.Duration, entries, keys uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.gap, p.last, p.flushTime = now.Sub(p.last), now, took
	p.overwrites = entries >= overwriteVersions*keys
}

// shouldDefer reports whether small compactions should wait: the last two full memtables were
// flushed in quick succession, the next one is not overdue, and the load writes mostly new keys.
func (p *compactionPace) shouldDefer(now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.gap < min(busyShare*p.flushTime, maxFill) && now.Sub(p.last) < 2*p.gap && !p.overwrites
}
