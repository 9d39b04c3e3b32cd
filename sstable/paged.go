package sstable

import (
	"encoding/binary"
	"slices"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
)

// The upper tree and the batch map grow with a segment's entries. Open verifies both sections and
// splits them into pages, which stay in memory while the ResidentBudget has capacity for them.
// Otherwise a page is read through the cache, and verified by a checksum that Open has computed.

// A page is an immutable, decoded part of a tree or of a batch map.
type page struct {
	nodes   *merkle.Upper
	batches batchMap
}

const (
	pageOverhead  = 72  // a page and its slot
	upperOverhead = 704 // an empty merkle.Upper
)

func (p *page) memoryBytes() int {
	if p.nodes == nil {
		return pageOverhead + 2*8*len(p.batches.members)
	}
	return pageOverhead + upperOverhead + int(p.nodes.Tiles())*merkle.HashSize*4/3
}

// holdPages returns a holder that keeps pages until a budget rejects its claim.
func holdPages(t *Table, pages []*page) *resident[page] {
	held := newResident[page](t, len(pages), 0)
	held.setGranted(true)
	for i, p := range pages {
		held.slot(i).Store(p)
		held.bytes += uint64(p.memoryBytes())
	}
	return held
}

// pageClaims returns the claims of the paged sections that are not empty.
func (t *Table) pageClaims() []*claim {
	claims := []*claim{&t.upper.held.claim, &t.batches.held.claim}
	return slices.DeleteFunc(claims, func(c *claim) bool { return c.bytes == 0 })
}

// loadPage returns page i, which starts at offset and which held lacks. It keeps the page in held if the
// claim is granted, and otherwise in the cache.
func (t *Table) loadPage(held *resident[page], i int, offset uint64, read func(int) (*page, error)) (*page, error) {
	key := cacheKey{t.number, offset}
	slot := held.slot(i)
	if slot == nil {
		if c, _ := t.cache.get(key); c.page != nil {
			return c.page, nil
		}
	}
	p, err := read(i)
	if err != nil {
		return nil, err
	}
	if slot != nil {
		slot.Store(p)
	} else {
		t.cache.put(key, cacheValue{page: p})
	}
	return p, nil
}

// An upperTree is the part of the segment tree above the leaf tiles.
type upperTree struct {
	roots  merkle.Upper // has the roots of the complete pages in place of tile hashes
	stored segfile.Pages
	held   *resident[page]
}

// newUpperTree splits the verified content of the upper tree's section into pages.
func (t *Table) newUpperTree(section []byte) *upperTree {
	const storedBytes = merkle.TileWidth * merkle.HashSize
	at, _ := t.file.SectionAt(sectionUpper)
	u := &upperTree{stored: segfile.NewPages(at.Offset, section, storedBytes)}
	var pages []*page
	for b := range slices.Chunk(section, storedBytes) {
		p := decodeTreePage(b)
		pages = append(pages, p)
		if len(b) == storedBytes {
			u.roots.Append(p.nodes.PageRoot())
		}
	}
	u.held = holdPages(t, pages)
	return u
}

func decodeTreePage(b []byte) *page { return &page{nodes: merkle.NewUpper(splitHashes(b))} }

func (t *Table) readTreePage(i int) (*page, error) {
	b, err := t.file.Page(&t.upper.stored, i)
	if err != nil {
		return nil, err
	}
	return decodeTreePage(b), nil
}

// Node implements merkle.UpperReader.
func (r treeTiles) Node(level uint, index uint64) (_ merkle.Hash, err error) {
	t, u := r.t, r.t.upper
	if index >= t.props.Entries>>level {
		return merkle.Hash{}, merkle.ErrRange
	}
	if level >= merkle.PageLevel {
		return u.roots.Node(level-merkle.TileHeight, index)
	}
	number, within := merkle.LocateInPage(level, index)
	i := int(number)
	p := u.held.get(i)
	if p == nil {
		p, err = t.loadPage(u.held, i, u.stored.Offset(i), t.readTreePage)
		if err != nil {
			return merkle.Hash{}, err
		}
	}
	return p.nodes.Node(level, within)
}

// tileNode returns the hash of a complete leaf tile.
func (t *Table) tileNode(tile uint64) (merkle.Hash, error) {
	return treeTiles{t}.Node(merkle.TileHeight, tile)
}

// isCompleteTile reports whether a leaf tile has a node in the upper tree.
func (t *Table) isCompleteTile(tile uint64) bool { return tile < t.props.Entries/merkle.TileWidth }

// TreePage returns the page with this root that was passed to AddTreePage, or nil if it is not cached.
func (c *BlockCache) TreePage(root merkle.Hash) *merkle.Upper {
	v, _ := c.get(treePageKey(root))
	if v.page == nil || v.page.nodes.PageRoot() != root {
		return nil
	}
	return v.page.nodes
}

// AddTreePage caches a complete page (see merkle.PageLevel) of a tree that spans segments.
func (c *BlockCache) AddTreePage(nodes *merkle.Upper) {
	c.put(treePageKey(nodes.PageRoot()), cacheValue{page: &page{nodes: nodes}})
}

// treePageKey uses the table number 0, which the cache never issues.
func treePageKey(root merkle.Hash) cacheKey {
	return cacheKey{offset: binary.LittleEndian.Uint64(root[:])}
}
