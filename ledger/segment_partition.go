package ledger

import (
	"cmp"
	"slices"
	"sort"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
)

// A partition is the segment layout as of some log entry: the recorded segments, which cover a
// prefix of the ledger without gaps, and the compactions that are decided but not yet recorded. It
// depends only on the log, not on what this replica has built or installed. It is immutable, and
// each method whose name starts with "with" returns a new partition.
type partition struct {
	recorded    []manifest.Recorded // contiguous from seq 0
	compactions []manifest.Range    // ascending; each spans two or more recorded segments
}

// size returns the number of entries in the recorded segments.
func (p *partition) size() uint64 {
	if n := len(p.recorded); n > 0 {
		return p.recorded[n-1].LastSeq + 1
	}
	return 0
}

// findRange returns the indexes of the first and last recorded segments of r. ok is false unless r
// consists of whole segments.
func (p *partition) findRange(r manifest.Range) (from, to int, ok bool) {
	if r.FirstSeq > r.LastSeq || r.LastSeq >= p.size() {
		return 0, 0, false
	}
	from, to = p.indexOf(r.FirstSeq), p.indexOf(r.LastSeq)
	return from, to, p.recorded[from].FirstSeq == r.FirstSeq && p.recorded[to].LastSeq == r.LastSeq
}

// indexOf returns the index of the recorded segment that contains seq, which must be less than
// p.size().
func (p *partition) indexOf(seq uint64) int {
	return sort.Search(len(p.recorded), func(i int) bool { return p.recorded[i].LastSeq >= seq })
}

// findExact returns the recorded segment with exactly the range r.
func (p *partition) findExact(r manifest.Range) (manifest.Recorded, bool) {
	from, to, ok := p.findRange(r)
	if !ok || from != to {
		return manifest.Recorded{}, false
	}
	return p.recorded[from], true
}

// isCompactionPending reports whether a compaction of exactly r is decided but not recorded.
func (p *partition) isCompactionPending(r manifest.Range) bool {
	return slices.Contains(p.compactions, r)
}

// wantsSegment reports whether r is a recorded segment or the output of a pending compaction.
func (p *partition) wantsSegment(r manifest.Range) bool {
	_, isRecorded := p.findExact(r)
	return isRecorded || p.isCompactionPending(r)
}

// overlapsCompaction reports whether r overlaps a pending compaction.
func (p *partition) overlapsCompaction(r manifest.Range) bool {
	return slices.ContainsFunc(p.compactions, func(m manifest.Range) bool {
		return m.FirstSeq <= r.LastSeq && r.FirstSeq <= m.LastSeq
	})
}

// canCompact reports whether r may be compacted. r must consist of two or more whole recorded
// segments, and none of them may be in a pending compaction. In addition, fewer than MaxMerges
// compactions must be pending.
func (p *partition) canCompact(r manifest.Range) bool {
	from, to, ok := p.findRange(r)
	return ok && from < to && len(p.compactions) < manifest.MaxMerges && !p.overlapsCompaction(r)
}

// withCompaction returns p with a new pending compaction, which canCompact must allow.
func (p *partition) withCompaction(r manifest.Range) *partition {
	compactions := append(slices.Clone(p.compactions), r)
	slices.SortFunc(compactions, func(a, b manifest.Range) int { return cmp.Compare(a.FirstSeq, b.FirstSeq) })
	return &partition{recorded: p.recorded, compactions: compactions}
}

// withoutCompaction returns p without the pending compaction r.
func (p *partition) withoutCompaction(r manifest.Range) *partition {
	compactions := slices.DeleteFunc(slices.Clone(p.compactions), func(m manifest.Range) bool { return m == r })
	return &partition{recorded: p.recorded, compactions: compactions}
}

// withRecorded returns p with the segment s recorded. It returns nil unless one of these
// conditions holds:
//
//   - s follows the last segment.
//   - s replaces the inputs of a pending compaction.
//   - In a restored ledger, s replaces the last segments and extends beyond them.
func (p *partition) withRecorded(s manifest.Recorded) *partition {
	r := manifest.Range{FirstSeq: s.FirstSeq, LastSeq: s.LastSeq}
	if s.FirstSeq == p.size() {
		return &partition{recorded: append(p.recorded[:len(p.recorded):len(p.recorded)], s), compactions: p.compactions}
	}
	if s.FirstSeq < p.size() && s.LastSeq >= p.size() {
		from := p.indexOf(s.FirstSeq)
		if p.recorded[from].FirstSeq != s.FirstSeq || p.overlapsCompaction(r) {
			return nil
		}
		return &partition{recorded: append(p.recorded[:from:from], s), compactions: p.compactions}
	}
	if !p.isCompactionPending(r) {
		return nil
	}
	from, to, _ := p.findRange(r)
	return &partition{
		recorded:    slices.Concat(p.recorded[:from], []manifest.Recorded{s}, p.recorded[to+1:]),
		compactions: p.withoutCompaction(r).compactions,
	}
}

// partitionOf returns the partition at a seal point.
func partitionOf(p *manifest.SealPoint) *partition {
	return &partition{recorded: p.Recorded, compactions: p.Merges}
}

// withObject returns p with the object of a recorded segment set. It returns nil if there is no
// such segment or the segment already has an object.
func (p *partition) withObject(r manifest.Range, root merkle.Hash, o manifest.Object) *partition {
	at, to, ok := p.findRange(r)
	if !ok || at != to || p.recorded[at].Root != root || p.recorded[at].Object.Exists() {
		return nil
	}
	next := &partition{recorded: append([]manifest.Recorded(nil), p.recorded...), compactions: p.compactions}
	next.recorded[at].Object = o
	return next
}

// missingSegments lists the commands that a restored ledger's log lacks for the local segments.
type missingSegments struct {
	Merges  []manifest.Range
	Records []manifest.Segment
	Objects []manifest.Segment
}

// findMissing compares the local segments with those that the log has recorded.
func (p *partition) findMissing(segments []manifest.Segment) (out missingSegments) {
	slots := manifest.MaxMerges - len(p.compactions)
	for _, g := range segments {
		span := manifest.Range{FirstSeq: g.FirstSeq, LastSeq: g.LastSeq}
		r, recorded := p.findExact(span)
		switch {
		case recorded && !r.Object.Exists() && g.Object.Exists() && g.Root == r.Root && !p.overlapsCompaction(span):
			out.Objects = append(out.Objects, g)
		case recorded:
		case g.LastSeq >= p.size(), p.isCompactionPending(span):
			out.Records = append(out.Records, g)
		case slots > 0 && p.canCompact(span):
			out.Merges = append(out.Merges, span)
			slots--
		}
	}
	return out
}
