package audit

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// span is an inclusive range of seqs, usually those of a segment.
type span struct{ first, last uint64 }

func (s span) String() string { return tlog.SegmentID(s.first, s.last) }

func (s span) contains(o span) bool { return s.first <= o.first && o.last <= s.last }

// forest computes the roots of many segments in one pass over their entries. A compacted segment's
// entries are sorted, so the entries from each input segment also appear in sorted order. Each
// input's tree can therefore be built during the same pass. Segments overlap only across
// generations of compaction, so the trees form a few levels of disjoint trees.
type forest struct {
	levels     []level
	hasFilters bool // see computeFilters
}

// level is a sorted list of disjoint trees.
type level struct {
	trees []tree
	// guide maps (seq - the first seq) >> shift to the first tree that ends at or after that
	// position.
	guide []int32
	shift int
}

// tree is the Merkle tree of one segment.
type tree struct {
	span
	taken    uint64             // leaves that have been assigned a position
	frontier tlog.Frontier      // frontier of the leaves appended so far
	filter   []stateproof.Block // nil unless the key filter is computed
}

// isComplete reports whether t has received all its entries.
func (t *tree) isComplete() bool { return t.frontier.Size() == t.last-t.first+1 }

// maxLevels limits the number of recorded segments that can contain one entry. Each compaction
// multiplies the segment size, so real ledgers need far fewer.
const maxLevels = 64

// newForest returns a forest for the given segments, ignoring duplicates.
func newForest(spans []span) (*forest, error) {
	spans = slices.Clone(spans)
	slices.SortFunc(spans, func(a, b span) int { return cmp.Or(cmp.Compare(a.first, b.first), cmp.Compare(b.last, a.last)) })
	f := &forest{}
	for _, s := range slices.Compact(spans) {
		at := slices.IndexFunc(f.levels, func(l level) bool { return l.trees[len(l.trees)-1].last < s.first })
		if at < 0 {
			if at = len(f.levels); at == maxLevels {
				return nil, fmt.Errorf("entry %d is in more than %d segments", s.first, maxLevels)
			}
			f.levels = append(f.levels, level{})
		}
		f.levels[at].trees = append(f.levels[at].trees, tree{span: s})
	}
	for i := range f.levels {
		f.levels[i].buildGuide()
	}
	return f, nil
}

// buildGuide builds the guide, with several slots per tree.
func (l *level) buildGuide() {
	width := l.trees[len(l.trees)-1].last - l.trees[0].first
	l.shift = max(0, bits.Len64(width)-bits.Len(uint(len(l.trees)))-3)
	l.guide = make([]int32, width>>l.shift+1)
	at := int32(0)
	for i := range l.guide {
		for l.trees[at].last < l.trees[0].first+uint64(i)<<l.shift {
			at++
		}
		l.guide[i] = at
	}
}

// findTree returns the index of the tree that contains seq, or -1.
func (l *level) findTree(seq uint64) int32 {
	at := (seq - l.trees[0].first) >> l.shift // a seq before the first tree wraps around
	if at >= uint64(len(l.guide)) {
		return -1
	}
	i := l.guide[at]
	for int(i) < len(l.trees) && l.trees[i].last < seq {
		i++
	}
	if int(i) == len(l.trees) || l.trees[i].first > seq {
		return -1
	}
	return i
}

// completeRoots returns the roots of the trees that have received all their entries.
func (f *forest) completeRoots() map[span]merkle.Hash {
	out := make(map[span]merkle.Hash)
	for _, l := range f.levels {
		for i := range l.trees {
			if t := &l.trees[i]; t.isComplete() {
				out[t.span] = t.frontier.Root()
			}
		}
	}
	return out
}

// leafBatch is a batch of consecutive entries, in segment order, to be added to a forest. The
// expensive steps, groupByTree and hashGroups, can run concurrently for different batches;
// assignPositions and appendToTrees must run in batch order.
type leafBatch struct {
	seqs   []uint64
	leaves []merkle.Hash
	keys   []filterKey

	groups []group
	sorted [][]merkle.Hash // by level
	trees  []int32
	counts []int
	hasher merkle.Hasher
}

// group is the entries of a batch that belong to one tree.
type group struct {
	tree   *tree
	leaves []merkle.Hash
	nodes  []node
	at     uint64 // position of the first leaf in the tree
}

// node is the root of 2^level leaves.
type node struct {
	level uint
	root  merkle.Hash
}

func (s *leafBatch) reset() { s.seqs, s.leaves, s.keys = s.seqs[:0], s.leaves[:0], s.keys[:0] }

func (s *leafBatch) add(seq uint64, leaf merkle.Hash) {
	s.seqs, s.leaves = append(s.seqs, seq), append(s.leaves, leaf)
}

// groupByTree assigns the entries to their trees.
func (s *leafBatch) groupByTree(f *forest) {
	s.groups = s.groups[:0]
	for len(s.sorted) < len(f.levels) {
		s.sorted = append(s.sorted, nil)
	}
	for n := range f.levels {
		s.sorted[n] = s.sortLevel(&f.levels[n], s.sorted[n])
	}
}

// sortLevel performs a stable counting sort by tree.
func (s *leafBatch) sortLevel(l *level, buf []merkle.Hash) []merkle.Hash {
	if t := &l.trees[0]; len(s.seqs) > 0 && len(l.trees) == 1 && t.contains(span{slices.Min(s.seqs), slices.Max(s.seqs)}) {
		s.groups = append(s.groups, group{tree: t, leaves: s.leaves}) // the file's own tree takes every entry
		return buf
	}
	s.trees = s.trees[:0]
	s.counts = append(s.counts[:0], make([]int, len(l.trees)+1)...)
	for _, seq := range s.seqs {
		at := l.findTree(seq)
		s.trees = append(s.trees, at)
		s.counts[at+1]++
	}
	buf = slices.Grow(buf[:0], len(s.seqs))[:len(s.seqs)]
	end := 0
	for i, n := range s.counts {
		begin := end
		end += n
		s.counts[i] = begin
		if i > 0 && n > 0 {
			s.groups = append(s.groups, group{tree: &l.trees[i-1], leaves: buf[begin:end]})
		}
	}
	for i, at := range s.trees {
		buf[s.counts[at+1]] = s.leaves[i]
		s.counts[at+1]++
	}
	return buf
}

// assignPositions reserves the entries' positions in their trees.
func (s *leafBatch) assignPositions() {
	for i := range s.groups {
		g := &s.groups[i]
		g.at = g.tree.taken
		g.tree.taken += uint64(len(g.leaves))
	}
}

// hashGroups computes the roots of the complete subtrees within each group.
func (s *leafBatch) hashGroups() {
	for i := range s.groups {
		g := &s.groups[i]
		for at, rest := g.at, g.leaves; len(rest) > 0; {
			level := min(bits.TrailingZeros64(at|1<<62), bits.Len(uint(len(rest)))-1)
			g.nodes = append(g.nodes, node{uint(level), s.hasher.Root(rest[:1<<level])})
			at, rest = at+1<<level, rest[1<<level:]
		}
	}
}

// appendToTrees appends the computed subtrees to the trees, and adds the keys to their filters.
func (s *leafBatch) appendToTrees() {
	for i := range s.keys {
		s.keys[i].block.Add(&s.keys[i].digest)
	}
	for i := range s.groups {
		g := &s.groups[i]
		for _, n := range g.nodes {
			g.tree.frontier.AppendSubtree(n.level, n.root)
		}
	}
}

// flushTo runs all steps sequentially and resets the batch.
func (s *leafBatch) flushTo(f *forest) {
	s.groupByTree(f)
	s.assignPositions()
	s.hashGroups()
	s.appendToTrees()
	s.reset()
}
