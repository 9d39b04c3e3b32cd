package ledger

import (
	"cmp"
	"slices"
	"sort"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
)

// partition is what the log says of segments, as of some entry: the recorded ones, which hold the ledger's front without a
// gap, and the merges of neighbours among them that were decided and are not recorded yet. It follows from the log alone,
// whatever this replica has built and installed. It never changes: each With method returns a new one.
type partition struct {
	Recorded []manifest.Recorded // contiguous from seq 0
	Merges   []manifest.Range    // ascending, each two or more of recorded
}

// Size is how many entries the recorded segments hold.
func (p *partition) Size() uint64 {
	if n := len(p.Recorded); n > 0 {
		return p.Recorded[n-1].LastSeq + 1
	}
	return 0
}

// Find returns the indexes of the recorded segments in which a range begins and ends; false unless the range consists of
// whole ones.
func (p *partition) Find(r manifest.Range) (from, to int, ok bool) {
	if r.FirstSeq > r.LastSeq || r.LastSeq >= p.Size() {
		return 0, 0, false
	}
	from, to = p.IndexOf(r.FirstSeq), p.IndexOf(r.LastSeq)
	return from, to, p.Recorded[from].FirstSeq == r.FirstSeq && p.Recorded[to].LastSeq == r.LastSeq
}

// IndexOf returns the index of the recorded segment that holds seq, which must be below size.
func (p *partition) IndexOf(seq uint64) int {
	return sort.Search(len(p.Recorded), func(i int) bool { return p.Recorded[i].LastSeq >= seq })
}

// Exact returns the recorded segment of exactly these seqs.
func (p *partition) Exact(r manifest.Range) (manifest.Recorded, bool) {
	from, to, ok := p.Find(r)
	if !ok || from != to {
		return manifest.Recorded{}, false
	}
	return p.Recorded[from], true
}

// MergePending says whether the merge of exactly these seqs was decided and is not recorded.
func (p *partition) MergePending(r manifest.Range) bool { return slices.Contains(p.Merges, r) }

// Merging says whether a pending merge has some of these seqs.
func (p *partition) Merging(r manifest.Range) bool {
	return slices.ContainsFunc(p.Merges, func(m manifest.Range) bool {
		return m.FirstSeq <= r.LastSeq && r.FirstSeq <= m.LastSeq
	})
}

// CanMerge says whether a merge may be decided: it is of two or more whole recorded segments that are not part of a pending
// merge, and there is room for one more pending merge.
func (p *partition) CanMerge(r manifest.Range) bool {
	from, to, ok := p.Find(r)
	return ok && from < to && len(p.Merges) < manifest.MaxMerges && !p.Merging(r)
}

// WithMerge returns the partition with one more pending merge, which CanMerge must allow.
func (p *partition) WithMerge(r manifest.Range) *partition {
	merges := append(slices.Clone(p.Merges), r)
	slices.SortFunc(merges, func(a, b manifest.Range) int { return cmp.Compare(a.FirstSeq, b.FirstSeq) })
	return &partition{Recorded: p.Recorded, Merges: merges}
}

// WithRecorded returns the partition with one more recorded segment: one behind the others, or that of a pending merge in the
// place of its inputs. In a restored ledger it may also replace the last segments and reach beyond them. nil
// when it is none of these.
func (p *partition) WithRecorded(s manifest.Recorded) *partition {
	r := manifest.Range{FirstSeq: s.FirstSeq, LastSeq: s.LastSeq}
	if s.FirstSeq == p.Size() {
		return &partition{Recorded: append(p.Recorded[:len(p.Recorded):len(p.Recorded)], s), Merges: p.Merges}
	}
	if s.FirstSeq < p.Size() && s.LastSeq >= p.Size() {
		from := p.IndexOf(s.FirstSeq)
		if p.Recorded[from].FirstSeq != s.FirstSeq || p.Merging(r) {
			return nil
		}
		return &partition{Recorded: append(p.Recorded[:from:from], s), Merges: p.Merges}
	}
	if !p.MergePending(r) {
		return nil
	}
	from, to, _ := p.Find(r)
	return &partition{
		Recorded: slices.Concat(p.Recorded[:from], []manifest.Recorded{s}, p.Recorded[to+1:]),
		Merges:   slices.DeleteFunc(slices.Clone(p.Merges), func(m manifest.Range) bool { return m == r }),
	}
}

// partitionOf is the partition as of a seal point.
func partitionOf(p *manifest.SealPoint) *partition {
	return &partition{Recorded: p.Recorded, Merges: p.Merges}
}

// WithObject returns the partition in which a recorded segment has its object; nil when there is no such segment, or it has
// one already.
func (p *partition) WithObject(r manifest.Range, root merkle.Hash, o manifest.Object) *partition {
	at, to, ok := p.Find(r)
	if !ok || at != to || p.Recorded[at].Root != root || p.Recorded[at].Object.Exists() {
		return nil
	}
	next := &partition{Recorded: append([]manifest.Recorded(nil), p.Recorded...), Merges: p.Merges}
	next.Recorded[at].Object = o
	return next
}
