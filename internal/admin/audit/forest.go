package audit

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// span is the seqs of a segment.
type span struct{ first, last uint64 }

func (s span) String() string { return tlog.SegmentID(s.first, s.last) }

func (s span) holds(o span) bool { return s.first <= o.first && o.last <= s.last }

// forest computes the roots of many segments in one walk through their entries. The entries of a merged segment are in order, and so are
// those among them that one of its former parts had: the tree of each part takes its own as they come by. Parts do not overlap, but
// for those of one merge and of the next, so there are a few levels, each with trees side by side.
type forest struct {
	levels []level
}

// level has trees that share no seq, in order.
type level struct {
	trees []tree
	// guide finds the tree of a seq: by seq >> shift, from the first one's on, the first tree that reaches so far.
	guide []int32
	shift int
}

// tree is that of one segment.
type tree struct {
	span
	taken uint64        // entries that have a place in it
	edge  tlog.Frontier // of those that were joined
}

// maxLevels bounds how often a ledger can have recorded an entry in another segment. Merges make each some times as large as before.
const maxLevels = 64

// newForest is for these segments; each counts once.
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
		f.levels[i].index()
	}
	return f, nil
}

// index makes the guide, with some places for each tree.
func (l *level) index() {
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

// find returns the place of the tree that a seq belongs to; -1 when there is none.
func (l *level) find(seq uint64) int32 {
	at := (seq - l.trees[0].first) >> l.shift // a seq before the first one's is far beyond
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

// roots are those of the trees that got all their entries.
func (f *forest) roots() map[span]merkle.Hash {
	out := make(map[span]merkle.Hash)
	for _, l := range f.levels {
		for i := range l.trees {
			if t := &l.trees[i]; t.edge.Size() == t.last-t.first+1 {
				out[t.span] = t.edge.Root()
			}
		}
	}
	return out
}

// sheaf is neighbouring entries, in segment order, on their way into a forest. What takes long, sort and hash, can be done for several at
// a time; take and join are done for one after the other.
type sheaf struct {
	seqs   []uint64
	leaves []merkle.Hash

	groups []group
	sorted [][]merkle.Hash // by level
	trees  []int32
	counts []int
	hasher merkle.Hasher
}

// group is the entries of a sheaf that belong to one tree.
type group struct {
	tree   *tree
	leaves []merkle.Hash
	nodes  []node
	at     uint64 // its first leaf's place in the tree
}

// node is the root of 2^level leaves.
type node struct {
	level uint
	root  merkle.Hash
}

func (s *sheaf) reset() { s.seqs, s.leaves = s.seqs[:0], s.leaves[:0] }

func (s *sheaf) add(seq uint64, leaf merkle.Hash) {
	s.seqs, s.leaves = append(s.seqs, seq), append(s.leaves, leaf)
}

// sort finds out which trees the entries belong to.
func (s *sheaf) sort(f *forest) {
	s.groups = s.groups[:0]
	for len(s.sorted) < len(f.levels) {
		s.sorted = append(s.sorted, nil)
	}
	for n := range f.levels {
		s.sorted[n] = s.sortLevel(&f.levels[n], s.sorted[n])
	}
}

// sortLevel is a stable sort by tree, by counting.
func (s *sheaf) sortLevel(l *level, room []merkle.Hash) []merkle.Hash {
	if t := &l.trees[0]; len(s.seqs) > 0 && len(l.trees) == 1 && t.holds(span{slices.Min(s.seqs), slices.Max(s.seqs)}) {
		s.groups = append(s.groups, group{tree: t, leaves: s.leaves}) // the tree of the file itself takes all
		return room
	}
	s.trees = s.trees[:0]
	s.counts = append(s.counts[:0], make([]int, len(l.trees)+1)...)
	for _, seq := range s.seqs {
		at := l.find(seq)
		s.trees = append(s.trees, at)
		s.counts[at+1]++
	}
	room = slices.Grow(room[:0], len(s.seqs))[:len(s.seqs)]
	end := 0
	for i, n := range s.counts {
		begin := end
		end += n
		s.counts[i] = begin
		if i > 0 && n > 0 {
			s.groups = append(s.groups, group{tree: &l.trees[i-1], leaves: room[begin:end]})
		}
	}
	for i, at := range s.trees {
		room[s.counts[at+1]] = s.leaves[i]
		s.counts[at+1]++
	}
	return room
}

// take gives the entries their places in the trees.
func (s *sheaf) take() {
	for i := range s.groups {
		g := &s.groups[i]
		g.at = g.tree.taken
		g.tree.taken += uint64(len(g.leaves))
	}
}

// hash computes the nodes that lie wholly over the entries of a group.
func (s *sheaf) hash() {
	for i := range s.groups {
		g := &s.groups[i]
		for at, rest := g.at, g.leaves; len(rest) > 0; {
			level := min(bits.TrailingZeros64(at|1<<62), bits.Len(uint(len(rest)))-1)
			g.nodes = append(g.nodes, node{uint(level), s.hasher.Root(rest[:1<<level])})
			at, rest = at+1<<level, rest[1<<level:]
		}
	}
}

// join adds the nodes to the trees.
func (s *sheaf) join() {
	for i := range s.groups {
		g := &s.groups[i]
		for _, n := range g.nodes {
			g.tree.edge.AppendSubtree(n.level, n.root)
		}
	}
}

// gather is all of it, for one sheaf after the other.
func (s *sheaf) gather(f *forest) {
	s.sort(f)
	s.take()
	s.hash()
	s.join()
	s.reset()
}
