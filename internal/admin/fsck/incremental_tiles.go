package fsck

import (
	"bytes"
	"errors"
	"math/bits"
	"slices"
	"strings"
	"sync"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
)

const (
	tileBytes = merkle.TileWidth * merkle.HashSize
	// tilesKept limits the full tiles that a tileTree holds in memory.
	tilesKept = 1024
)

// A tileTree reads the ledger tree from the archive's tiles, whose names follow from the tree's size.
// It verifies the partial tiles against the manifest, and each full tile against its parent. It adds
// a finding whenever it cannot supply a hash. It is safe for concurrent use.
type tileTree struct {
	b    *bucketChecker
	size uint64
	edge map[merkle.Tile][]merkle.Hash // the partial tiles; nil if they are unusable
	kept int                           // tilesKept, except in tests

	mu   sync.Mutex
	full map[merkle.Tile]func() []merkle.Hash // guarded by mu
}

func openTileTree(b *bucketChecker) *tileTree {
	t := &tileTree{b: b, size: b.state.TreeSize, kept: tilesKept,
		edge: make(map[merkle.Tile][]merkle.Hash), full: make(map[merkle.Tile]func() []merkle.Hash)}
	var names []string
	for _, tile := range archive.PartialTiles(t.size) {
		t.edge[tile] = t.download(tile)
		names = append(names, objstore.TileName(tile))
	}
	// Every hash of the partial tiles contributes to the frontier.
	frontier, ok := t.frontierAt(t.size)
	if !ok {
		t.edge = nil
	} else if t.size > 0 && !bytes.Equal(frontier.Marshal(), b.state.Frontier) {
		b.addCorruption(KindTile, objstore.TilePrefix, 0, lostTile, remedyLocate,
			"the tiles %s do not match the manifest's ledger tree", strings.Join(names, ", "))
		t.edge = nil
	}
	return t
}

// download returns the unverified hashes of a tile, or nil.
func (t *tileTree) download(tile merkle.Tile) []merkle.Hash {
	data, name, err := t.b.readTile(tile)
	switch want := tile.Width * merkle.HashSize; {
	case errors.Is(err, objstore.ErrNotFound):
		t.b.addCorruption(KindTile, name, 0, lostTile, remedyTile, "the tile is missing")
	case err != nil:
		t.b.addUnreadable(name, err)
	case len(data) != want:
		t.b.addCorruption(KindTile, name, 0, lostTile, remedyTile, "the tile has %d bytes; expected %d", len(data), want)
	default:
		t.b.updateCounts(func(c *Checked) { c.Tiles++ })
		return hashesOf(data)
	}
	return nil
}

// read returns the verified hashes of a tile, or nil. The caller must not modify them.
func (t *tileTree) read(level int, index uint64) []merkle.Hash {
	tile := merkle.Tile{Level: level, Index: index, Width: merkle.TileWidthAt(level, index, t.size)}
	if tile.Width < merkle.TileWidth {
		return t.edge[tile]
	}
	t.mu.Lock()
	load := t.full[tile]
	if load == nil {
		if len(t.full) >= t.kept {
			clear(t.full) // Tiles are read in order, so only a few parents are read again.
		}
		load = sync.OnceValue(func() []merkle.Hash { return t.loadFull(tile) })
		t.full[tile] = load
	}
	t.mu.Unlock()
	return load()
}

func (t *tileTree) loadFull(tile merkle.Tile) []merkle.Hash {
	parent := t.read(tile.Level+1, tile.Index/merkle.TileWidth)
	if parent == nil {
		return nil
	}
	hashes := t.download(tile)
	if hashes != nil && merkle.RootOf(hashes) != parent[tile.Index%merkle.TileWidth] {
		t.b.addCorruption(KindTile, objstore.TileName(tile), 0, lostTile, remedyTile, "the tile's hash does not match its parent tile")
		return nil
	}
	return hashes
}

// readPrefix is like read for a partial tile of a smaller tree.
func (t *tileTree) readPrefix(tile merkle.Tile) []merkle.Hash {
	hashes := t.read(tile.Level, tile.Index)
	if hashes == nil {
		return nil
	}
	return slices.Clip(hashes[:tile.Width])
}

// frontierAt returns the frontier of the first size entries, which the tree must have.
func (t *tileTree) frontierAt(size uint64) (_ *tlog.Frontier, ok bool) {
	frontier := new(tlog.Frontier)
	for _, tile := range slices.Backward(archive.PartialTiles(size)) {
		hashes := t.readPrefix(tile)
		if hashes == nil {
			return nil, false
		}
		for len(hashes) > 0 {
			height := bits.Len(uint(len(hashes))) - 1
			frontier.AppendSubtree(uint(tile.Level*merkle.TileHeight+height), merkle.RootOf(hashes[:1<<height]))
			hashes = hashes[1<<height:]
		}
	}
	return frontier, true
}

// contradicts reports whether the first size entries are known to have another root.
func (t *tileTree) contradicts(size uint64, root merkle.Hash) bool {
	frontier, ok := t.frontierAt(size)
	return ok && size > 0 && frontier.Root() != root
}

// checkEarlierEdge checks the partial tiles of an earlier publication, as far as they still exist.
func (t *tileTree) checkEarlierEdge(size uint64) {
	for _, tile := range archive.PartialTiles(size) {
		want := t.readPrefix(tile)
		if want == nil || t.edge[tile] != nil {
			continue
		}
		name := objstore.TileName(tile)
		data, err := t.b.readObject(name, tileBytes)
		switch {
		case errors.Is(err, objstore.ErrNotFound):
			// Readers fall back to the current tile.
		case err != nil:
			t.b.addUnreadable(name, err)
		case len(data)%merkle.HashSize != 0 || !slices.Equal(hashesOf(data), want):
			t.b.addCorruption(KindTile, name, 0, "", remedyTile, "the tile is not the beginning of the current tile at its position")
		}
	}
}
