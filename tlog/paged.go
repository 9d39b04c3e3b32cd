package tlog

import (
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/merkle"
)

// A PageReader supplies the pages (see merkle.PageLevel) that a Tree has dropped from memory. It must
// be safe for concurrent use, and should cache pages, because a Tree calls it for each node.
type PageReader interface {
	// ReadPage returns a complete page. The Tree rejects a page that does not have the given root.
	ReadPage(index uint64, root merkle.Hash) (*merkle.Upper, error)
}

// A PageStore is a PageReader that also decides which pages a Tree drops.
type PageStore interface {
	PageReader
	// OldPages returns the number of leading pages that the Tree should drop. Tree.Append calls it
	// whenever it has completed a page.
	OldPages() uint64
}

// A pagedUpper holds the nodes at levels >= merkle.TileHeight. A copy is a snapshot.
type pagedUpper struct {
	roots    *merkle.Upper   // has the roots of all complete pages in place of tile hashes; immutable
	dropped  uint64          // number of leading pages that only reader has
	resident []*merkle.Upper // the other complete pages
	last     merkle.Upper    // the incomplete page
	reader   PageReader
}

// Tiles returns the number of complete leaf tiles.
func (u *pagedUpper) Tiles() uint64 { return u.roots.Tiles()*merkle.TileWidth + u.last.Tiles() }

// appendTile adds the hash of the next leaf tile, and reports whether that has completed a page.
func (u *pagedUpper) appendTile(tile merkle.Hash) bool {
	u.last.Append(tile)
	if u.last.Tiles() < merkle.TileWidth {
		return false
	}
	u.appendRoot(u.last.PageRoot())
	u.resident = append(u.resident, new(u.last))
	u.last = merkle.Upper{}
	return true
}

func (u *pagedUpper) appendRoot(root merkle.Hash) {
	roots := *u.roots
	roots.Append(root)
	u.roots = &roots
}

// dropPages drops the complete pages among the first count.
func (u *pagedUpper) dropPages(count uint64) {
	count = min(count, u.roots.Tiles())
	if count <= u.dropped {
		return
	}
	u.resident = slices.Clone(u.resident[count-u.dropped:]) // the old array would retain the pages
	u.dropped = count
}

// getPage returns a page from memory or from the reader.
func (u *pagedUpper) getPage(index uint64) (*merkle.Upper, error) {
	switch complete := u.roots.Tiles(); {
	case index > complete:
		return nil, fmt.Errorf("%w: page %d does not exist in a tree of %d tiles", merkle.ErrRange, index, u.Tiles())
	case index == complete:
		return &u.last, nil
	case index >= u.dropped:
		return u.resident[index-u.dropped], nil
	}
	want := u.roots.Level8()[index]
	page, err := u.reader.ReadPage(index, want)
	if err != nil {
		return nil, fmt.Errorf("tlog: read page %d of the tree: %w", index, err)
	}
	if got := page.PageRoot(); got != want {
		return nil, fmt.Errorf("%w: page %d hashes to %s, want %s", ErrTreeMismatch, index, got, want)
	}
	return page, nil
}

// Node implements merkle.UpperReader.
func (u *pagedUpper) Node(level uint, index uint64) (merkle.Hash, error) {
	if level >= merkle.PageLevel {
		return u.roots.Node(level-merkle.TileHeight, index)
	}
	number, within := merkle.LocateInPage(level, index)
	page, err := u.getPage(number)
	if err != nil {
		return merkle.Hash{}, err
	}
	return page.Node(level, within)
}

// readLevel8 returns the hashes of the complete tiles in [from, to).
func (u *pagedUpper) readLevel8(from, to uint64) ([]merkle.Hash, error) {
	to = min(to, u.Tiles())
	from = min(from, to)
	nodes := make([]merkle.Hash, to-from)
	for at := from; at < to; {
		page, err := u.getPage(at / merkle.TileWidth)
		if err != nil {
			return nil, err
		}
		copied := copy(nodes[at-from:], page.Level8()[at%merkle.TileWidth:])
		at += uint64(copied)
	}
	return nodes, nil
}
