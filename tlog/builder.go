package tlog

import (
	"fmt"

	"github.com/scribe-ledger/scribe/merkle"
)

// A TreeBuilder opens a Tree from stored nodes without holding all of them in memory. It is not safe
// for concurrent use.
type TreeBuilder struct {
	upper    pagedUpper
	store    PageStore
	oldPages uint64
}

// NewTreeBuilder starts a tree that keeps only the roots of its first oldPages pages. The builder never
// calls store. If store is nil, oldPages must be 0, and the tree keeps all pages.
func NewTreeBuilder(store PageStore, oldPages uint64) *TreeBuilder {
	return &TreeBuilder{upper: pagedUpper{roots: new(merkle.Upper), reader: store}, store: store, oldPages: oldPages}
}

// Add adds the hashes of the next complete tiles.
func (b *TreeBuilder) Add(level8 []merkle.Hash) {
	for _, tile := range level8 {
		completesPage := b.upper.appendTile(tile)
		if completesPage {
			b.upper.dropPages(b.oldPages)
		}
	}
}

// AddFrom adds the further tiles that the first size leaves of another tree complete. It does not read
// the pages of which it needs only the root.
func (b *TreeBuilder) AddFrom(other *Tree, size uint64) error {
	source := other.snapshot()
	if err := source.checkSize(size); err != nil {
		return err
	}
	for b.upper.Tiles() < size/merkle.TileWidth {
		page := b.upper.roots.Tiles()
		isWholePage := b.upper.last.Tiles() == 0 && page < size/merkle.PageLeaves
		if isWholePage && page < b.oldPages {
			b.upper.appendRoot(source.upper.roots.Level8()[page])
			b.upper.dropped++
			continue
		}
		end := min((page+1)*merkle.TileWidth, size/merkle.TileWidth)
		nodes, err := source.upper.readLevel8(b.upper.Tiles(), end)
		if err != nil {
			return err
		}
		b.Add(nodes)
	}
	return nil
}

// Finish returns the tree. Its arguments and errors are those of NewTree. After an error it may be
// called again. After a success the builder must not be used.
func (b *TreeBuilder) Finish(sealed *Frontier, tail []merkle.Hash) (*Tree, error) {
	size := sealed.Size()
	if n := size / merkle.TileWidth; b.upper.Tiles() != n {
		return nil, fmt.Errorf("%w: %d tiles for %d leaves, want %d", ErrTreeMismatch, b.upper.Tiles(), size, n)
	}
	if n := size % merkle.TileWidth; uint64(len(tail)) != n {
		return nil, fmt.Errorf("%w: %d leaves after the last tile, want %d of %d", ErrTreeMismatch, len(tail), n, size)
	}
	t := &Tree{next: treeState{frontier: *sealed, upper: b.upper}, store: b.store}
	t.next.recent.begin(size / merkle.TileWidth)
	// A node's place in a tile does not depend on the tiles before it, so an empty frontier suffices.
	var withinTile Frontier
	for _, leaf := range tail {
		withinTile.appendNode(0, leaf, t.next.incompleteTile())
	}
	root, err := merkle.RootAt(size, t.next.nodeFunc(size, nil))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrTreeMismatch, err)
	}
	if want := sealed.Root(); root != want {
		return nil, fmt.Errorf("%w: nodes of %d leaves give root %s, want %s", ErrTreeMismatch, size, root, want)
	}
	t.head = t.next
	return t, nil
}
