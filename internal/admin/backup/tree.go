package backup

import (
	"fmt"
	"io"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// maxEntries bounds the ledgers that are backed up: the tree above their tiles takes 8 GiB of memory.
const maxEntries = 1 << 36

// tree is as much of the ledger tree as a publication needs: the new leaves in a file, and all higher tiles in memory. Each hash that it
// gives has gone into its root. It implements archive.HashReader.
type tree struct {
	size   uint64
	from   uint64 // index of the first tile in leaves
	leaves io.ReaderAt
	levels [][]merkle.Hash // the hashes of the tiles of level 1, 2 and so on
}

// tree reads the files nodes and leaves, of a ledger of size entries for a backup that has known ones.
func (r receiver) tree(to file, known, size uint64) (*tree, error) {
	if size > maxEntries {
		return nil, fmt.Errorf("the ledger has %d entries, and a backup takes at most %d", size, uint64(maxEntries))
	}
	t := &tree{size: size, from: known / merkle.TileWidth, leaves: to}
	n := size / merkle.TileWidth * merkle.HashSize
	b, err := r.file(nodesFile, n, n)
	if err != nil {
		return nil, err
	}
	for level := hashesOf(b); len(level) > 0; level = above(level) {
		t.levels = append(t.levels, level)
	}
	n = (size - t.from*merkle.TileWidth) * merkle.HashSize
	if _, err = r.next(leavesFile, n, n); err == nil {
		_, err = io.Copy(to, r)
	}
	return t, err
}

func hashesOf(b []byte) []merkle.Hash {
	out := make([]merkle.Hash, len(b)/merkle.HashSize)
	for i := range out {
		out[i] = merkle.Hash(b[i*merkle.HashSize:])
	}
	return out
}

// above returns the roots of a level's full tiles.
func above(level []merkle.Hash) (out []merkle.Hash) {
	for ; len(level) >= merkle.TileWidth; level = level[merkle.TileWidth:] {
		out = append(out, merkle.RootOf(level[:merkle.TileWidth]))
	}
	return out
}

// TileHashes implements archive.HashReader.
func (t *tree) TileHashes(tile merkle.Tile) ([]merkle.Hash, error) {
	width := merkle.TileWidthAt(tile.Level, tile.Index, t.size)
	if width < tile.Width || tile.Level == 0 && tile.Index < t.from {
		return nil, fmt.Errorf("%w: %s", merkle.ErrRange, tile.Path())
	}
	if tile.Level > 0 {
		return t.levels[tile.Level-1][tile.Index*merkle.TileWidth:][:tile.Width], nil
	}
	b := make([]byte, width*merkle.HashSize)
	if n, err := t.leaves.ReadAt(b, int64(tile.Index-t.from)*merkle.TileWidth*merkle.HashSize); n < len(b) {
		return nil, err
	}
	leaves := hashesOf(b)
	if width == merkle.TileWidth && merkle.RootOf(leaves) != t.levels[0][tile.Index] {
		return nil, retryf("the node's %s does not give the hash above it", tile.Path())
	}
	return leaves[:tile.Width], nil
}

// RootAt implements archive.HashReader.
func (t *tree) RootAt(size uint64) (merkle.Hash, error) {
	if size > t.size {
		return merkle.Hash{}, merkle.ErrRange
	}
	return merkle.RootAt(size, func(level uint, index uint64) (merkle.Hash, error) {
		count := uint64(1) << (level % merkle.TileHeight)
		first := index * count % merkle.TileWidth
		hashes, err := t.TileHashes(merkle.Tile{Level: int(level / merkle.TileHeight), Index: index * count / merkle.TileWidth,
			Width: int(first + count)})
		if err != nil {
			return merkle.Hash{}, err
		}
		return merkle.RootOf(hashes[first:]), nil
	})
}

// check compares the tree with the checkpoint that came with it.
func (t *tree) check(note []byte) error {
	c, _, err := tlog.ParseCheckpoint(string(note))
	if err != nil {
		return retryf("the node's checkpoint: %w", err)
	}
	root, err := t.RootAt(t.size)
	if err == nil && (c.Size != t.size || c.Root != root) {
		return retryf("the node's hashes give root %s of %d entries, and its checkpoint has %s of %d", root, t.size, c.Root, c.Size)
	}
	return err
}
