package backup

import (
	"fmt"
	"io"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// maxEntries is the size of the largest ledger that can be backed up. Its upper tiles take 8 GiB of
// memory.
const maxEntries = 1 << 36

// tree holds the parts of the ledger tree that a publication needs: the new leaves in a file and
// all higher tiles in memory. Every hash it returns is covered by its root. It implements
// archive.HashReader.
type tree struct {
	size   uint64
	from   uint64 // index of the first tile in leaves
	leaves io.ReaderAt
	levels [][]merkle.Hash // the hashes of the tiles of level 1, 2 and so on
}

// readTree reads the nodes and leaves files for a ledger of size entries, of which the backup
// already has the first known entries.
func (r receiver) readTree(to spoolFile, known, size uint64) (*tree, error) {
	if size > maxEntries {
		return nil, fmt.Errorf("the ledger has %d entries, but a backup supports at most %d", size, uint64(maxEntries))
	}
	t := &tree{size: size, from: known / merkle.TileWidth, leaves: to}
	n := size / merkle.TileWidth * merkle.HashSize
	b, err := r.readFile(nodesFile, n, n)
	if err != nil {
		return nil, err
	}
	for level := hashesOf(b); len(level) > 0; level = tileRoots(level) {
		t.levels = append(t.levels, level)
	}
	n = (size - t.from*merkle.TileWidth) * merkle.HashSize
	if _, err = r.nextFile(leavesFile, n, n); err == nil {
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

// tileRoots returns the roots of a level's full tiles.
func tileRoots(level []merkle.Hash) (out []merkle.Hash) {
	for ; len(level) >= merkle.TileWidth; level = level[merkle.TileWidth:] {
		out = append(out, merkle.RootOf(level[:merkle.TileWidth]))
	}
	return out
}

// TileHashes implements archive.HashReader.
func (t *tree) TileHashes(tile merkle.Tile) ([]merkle.Hash, error) {
	width := merkle.TileWidthAt(tile.Level, tile.Index, t.size)
	if width < tile.Width || (tile.Level == 0 && tile.Index < t.from) {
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
		return nil, retryf("the node's %s does not match its parent hash", tile.Path())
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

// verifyCheckpoint checks the tree against the checkpoint that was sent with it.
func (t *tree) verifyCheckpoint(note []byte) error {
	c, _, err := tlog.ParseCheckpoint(string(note))
	if err != nil {
		return retryf("the node's checkpoint: %w", err)
	}
	root, err := t.RootAt(t.size)
	if err == nil && (c.Size != t.size || c.Root != root) {
		return retryf("the node's hashes give root %s for %d entries, but its checkpoint has %s for %d", root, t.size, c.Root, c.Size)
	}
	return err
}
