package tlog

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/merkle"
)

// ErrTreeMismatch indicates that stored nodes or leaves do not hash to the root recorded for them.
var ErrTreeMismatch = errors.New("tlog: ledger tree does not match its frontier")

// maxTileLevel is the highest tile level in a tree of fewer than 2^64 leaves.
const maxTileLevel = 7

// A LeafReader supplies the leaf hashes of entries. A Tree requests all or part of one 256-seq tile
// at a time, a few times per proof, and never while holding a lock.
type LeafReader interface {
	// ReadLeaves fills dst with the leaves of consecutive entries, starting at first.
	ReadLeaves(first uint64, dst []merkle.Hash) error
}

// A LeafPeeker is a LeafReader with a cheaper way to read leaves. That way may return wrong leaves.
// A Tree checks the result against its own nodes, and calls ReadLeaves if they do not match.
type LeafPeeker interface {
	LeafReader
	// PeekLeaves is like ReadLeaves, and reports whether it has filled dst.
	PeekLeaves(first uint64, dst []merkle.Hash) bool
}

// A Tree is the ledger's Merkle tree. It stores the complete nodes at levels >= 8, about 0.17 bytes
// per entry, and all nodes of its newest tiles. A LeafReader supplies the leaves of the other tiles.
// With a PageStore (see TreeBuilder), it stores only the levels >= 16 of old entries.
// Readers work on a snapshot and do not block the writer.
//
// Up to 20 MiB of intermediate results are cached between proofs. A proof at the same size as the
// previous one, in a recently read tile, reads 8 leaves and computes about 10 hashes.
type Tree struct {
	next  treeState // owned by the writer
	store PageStore // nil if all pages stay in memory

	cachedPrefix atomic.Pointer[prefixTree] // data shared by proofs at one size; nil before the first proof
	inner        innerCache

	mu   sync.Mutex
	head treeState // the readers' copy of next, as of the last append; guarded by mu
}

// A copy of a treeState is a snapshot, because stored nodes are never modified.
type treeState struct {
	frontier Frontier
	upper    pagedUpper
	recent   recentTiles // always has the incomplete tile, even if that is empty
}

// NewTree opens a tree from its stored nodes. The argument sealed is the tree's frontier. level8
// holds the hashes of all complete tiles in order (the results of Level8 for consecutive segments).
// tail holds the leaves after the last complete tile. NewTree returns ErrTreeMismatch if the number
// of hashes does not match the frontier's size, or if they do not produce its root. For a new
// ledger, use NewTree(&Frontier{}, nil, nil).
func NewTree(sealed *Frontier, level8, tail []merkle.Hash) (*Tree, error) {
	b := NewTreeBuilder(nil, 0)
	b.Add(level8)
	return b.Finish(sealed, tail)
}

// incompleteTile returns the tile that receives the next leaf.
func (s *treeState) incompleteTile() *tileNodes { return s.recent.find(s.upper.Tiles()) }

// Append adds leaves and makes them visible to readers atomically. Only the tree's single writer
// may call it.
func (t *Tree) Append(leaves ...merkle.Hash) {
	s := &t.next
	for _, leaf := range leaves {
		tile := s.frontier.appendNode(0, leaf, s.incompleteTile())
		if s.frontier.Size()%merkle.TileWidth == 0 {
			completesPage := s.upper.appendTile(tile)
			if completesPage && t.store != nil {
				s.upper.dropPages(t.store.OldPages())
			}
			s.recent.begin(s.upper.Tiles())
		}
	}
	t.mu.Lock()
	t.head = t.next
	t.mu.Unlock()
}

// snapshot returns the current state of the tree.
func (t *Tree) snapshot() treeState {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.head
}

// Size returns the number of leaves.
func (t *Tree) Size() uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.head.frontier.Size()
}

// Frontier returns a copy of the current frontier, whose size and root are consistent with each
// other.
func (t *Tree) Frontier() *Frontier {
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.head.frontier
	return &f
}

// Root returns the root of the whole tree. To get a matching size as well, use Frontier.
func (t *Tree) Root() merkle.Hash { return t.Frontier().Root() }

// RootAt returns the root of the first size leaves. It returns merkle.ErrRange if the tree is
// smaller, and passes on errors from leaves.
func (t *Tree) RootAt(size uint64, leaves LeafReader) (merkle.Hash, error) {
	s := t.snapshot()
	if size == s.frontier.Size() {
		return s.frontier.Root(), nil
	}
	if err := s.checkSize(size); err != nil {
		return merkle.Hash{}, err
	}
	if p := t.cachedPrefix.Load(); p != nil && size <= p.size && size/merkle.TileWidth == p.size/merkle.TileWidth {
		return merkle.RootAt(size, p.nodes(t, leaves))
	}
	return merkle.RootAt(size, s.nodeFunc(size, leaves))
}

// Inclusion returns the inclusion proof for entry index in the tree of the first size leaves. It
// returns merkle.ErrRange unless index < size <= Size, and passes on errors from leaves.
func (t *Tree) Inclusion(index, size uint64, leaves LeafReader) ([]merkle.Hash, error) {
	p, err := t.prefixAt(size, leaves)
	if err != nil {
		return nil, err
	}
	return p.inclusionProof(t, index, leaves)
}

// MultiProof returns the merkle.MultiProof for the entries at indexes in the tree of the first size
// leaves. It returns merkle.ErrRange unless the indexes ascend below size and size <= Size, and passes
// on errors from leaves.
func (t *Tree) MultiProof(indexes []uint64, size uint64, leaves LeafReader) ([]merkle.Hash, error) {
	p, err := t.prefixAt(size, leaves)
	if err != nil {
		return nil, err
	}
	return merkle.MultiProof(indexes, size, p.nodes(t, leaves))
}

// Consistency returns the proof that the tree of size from is a prefix of the tree of size to. It
// returns merkle.ErrRange unless from <= to <= Size, and passes on errors from leaves.
func (t *Tree) Consistency(from, to uint64, leaves LeafReader) ([]merkle.Hash, error) {
	if p := t.cachedPrefix.Load(); p != nil && p.size == to {
		return merkle.ConsistencyProof(from, to, p.nodes(t, leaves))
	}
	s := t.snapshot()
	if err := s.checkSize(to); err != nil {
		return nil, err
	}
	return merkle.ConsistencyProof(from, to, s.nodeFunc(to, leaves))
}

// Level8 returns the hashes of the tiles completed by the entries with seqs in [first, end), for
// their segment to store. Consecutive segments yield consecutive hashes without overlap. Seqs
// beyond the tree are ignored. The caller must not modify the slice.
//
// If the tree has a PageStore that cannot supply a page, Level8 returns nil.
func (t *Tree) Level8(first, end uint64) []merkle.Hash {
	nodes, _ := t.ReadLevel8(first, end, t.store)
	return nodes
}

// ReadLevel8 is like Level8, but reads dropped pages from pages, and passes on its errors.
func (t *Tree) ReadLevel8(first, end uint64, pages PageReader) ([]merkle.Hash, error) {
	upper := t.snapshot().upper
	upper.reader = pages
	return upper.readLevel8(first/merkle.TileWidth, end/merkle.TileWidth)
}

// TileHashes returns the hashes in a tile, which are leaves or complete subtrees. A complete leaf
// tile is checked against the tree, because a published tile cannot be retracted; a mismatch
// returns ErrTreeMismatch. It returns merkle.ErrRange for a tile outside the tree, and passes on
// errors from leaves.
func (t *Tree) TileHashes(tile merkle.Tile, leaves LeafReader) ([]merkle.Hash, error) {
	s := t.snapshot()
	isWellFormed := tile.Level >= 0 && tile.Level <= maxTileLevel && tile.Width >= 1 && tile.Width <= merkle.TileWidth
	if !isWellFormed || merkle.TileWidthAt(tile.Level, tile.Index, s.frontier.Size()) < tile.Width {
		return nil, fmt.Errorf("%w: tile %s does not exist in a tree of %d leaves", merkle.ErrRange, tile.Path(), s.frontier.Size())
	}

	// The tiles above level 0 hold roots of complete leaf tiles, or nodes above them. The tree
	// stores those, so no leaf is read.
	first := tile.Index * merkle.TileWidth
	if tile.Level == 1 {
		return s.upper.readLevel8(first, first+uint64(tile.Width))
	}
	dst := make([]merkle.Hash, tile.Width)
	for i := range dst {
		if tile.Level == 0 {
			break
		}
		var err error
		if dst[i], err = s.upper.Node(uint(tile.Level)*merkle.TileHeight, first+uint64(i)); err != nil {
			return nil, err
		}
	}
	if tile.Level > 0 {
		return dst, nil
	}

	// The leaves of the last, incomplete tile are in memory.
	if tile.Index == s.upper.Tiles() {
		copy(dst, s.incompleteTile().leaves(tile.Width))
		return dst, nil
	}

	// All other leaves come from storage, which may be corrupt. peekTile checks its own result.
	if s.peekTile(tile.Index, dst, leaves) {
		return dst, nil
	}
	if err := readLeaves(leaves, first, dst); err != nil {
		return nil, err
	}

	// The tree has a hash only for the whole tile. A request for a part of the tile has read only
	// that part, so its leaves are returned unchecked.
	if tile.Width == merkle.TileWidth {
		want, err := s.upper.Node(merkle.TileHeight, tile.Index)
		if err != nil {
			return nil, err
		}
		if got := merkle.RootOf(dst); got != want {
			return nil, fmt.Errorf("%w: the leaves from %d hash to %s, want %s", ErrTreeMismatch, first, got, want)
		}
	}
	return dst, nil
}

// checkSize returns merkle.ErrRange if the snapshot has fewer than size leaves.
func (s *treeState) checkSize(size uint64) error {
	if have := s.frontier.Size(); size > have {
		return fmt.Errorf("%w: size %d exceeds the tree's %d leaves", merkle.ErrRange, size, have)
	}
	return nil
}

// nodeFunc returns the nodes of the tree of the first size leaves, for one proof. It never calls
// ReadLeaves for leaves at or beyond size, so a reader pinned at that size suffices.
func (s *treeState) nodeFunc(size uint64, leaves LeafReader) merkle.NodeFunc {
	stored := merkle.Nodes(&s.upper, func(tile uint64) ([]merkle.Hash, error) {
		return s.readTile(tile, int(min(merkle.TileWidth, size-tile*merkle.TileWidth)), leaves)
	})
	return s.recent.orElse(stored)
}
