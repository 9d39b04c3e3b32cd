package backup

import (
	"bufio"
	"fmt"
	"io"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// maxEntries is the size of the largest ledger that can be backed up. The offsets of its hashes fit in
// an int64.
const maxEntries = 1 << 56

// tree holds the parts of the ledger tree that a publication needs in a file: the new leaves and all
// higher tiles. Every hash it returns is covered by its root. It implements archive.HashReader.
type tree struct {
	size   uint64
	from   uint64 // index of the first leaf tile in file
	file   io.ReaderAt
	starts []uint64 // for each tile level, the offset of its first hash in file
}

// readTree reads the nodes and leaves files for a ledger of size entries, of which the backup
// already has the first known entries.
func (r receiver) readTree(to spoolFile, known, size uint64) (*tree, error) {
	if size > maxEntries {
		return nil, fmt.Errorf("the ledger has %d entries, but a backup supports at most %d", size, uint64(maxEntries))
	}
	t := &tree{size: size, from: known / merkle.TileWidth, file: to}
	nodeBytes := t.countHashes(1) * merkle.HashSize
	if err := r.spoolNext(to, nodesFile, nodeBytes); err != nil {
		return nil, err
	}
	leafBytes := (size - t.from*merkle.TileWidth) * merkle.HashSize
	if err := r.spoolNext(to, leavesFile, leafBytes); err != nil {
		return nil, err
	}
	t.starts = []uint64{nodeBytes, 0}
	end := nodeBytes + leafBytes
	for level := 2; t.countHashes(level) > 0; level++ {
		if err := t.writeLevel(to, level); err != nil {
			return nil, err
		}
		t.starts = append(t.starts, end)
		end += t.countHashes(level) * merkle.HashSize
	}
	return t, nil
}

// spoolNext copies the next file, which must have the given name and size.
func (r receiver) spoolNext(to io.Writer, name string, size uint64) error {
	if _, err := r.nextFile(name, size, size); err != nil {
		return err
	}
	_, err := io.Copy(to, r)
	return err
}

// countHashes returns the number of hashes in all tiles of a level.
func (t *tree) countHashes(level int) uint64 { return t.size >> (level * merkle.TileHeight) }

// writeLevel computes the hashes of a tile level from the level below it.
func (t *tree) writeLevel(to io.Writer, level int) error {
	out := bufio.NewWriter(to)
	for i := range t.countHashes(level) {
		children, err := t.readHashes(level-1, i*merkle.TileWidth, merkle.TileWidth)
		if err != nil {
			return err
		}
		root := merkle.RootOf(children)
		if _, err := out.Write(root[:]); err != nil {
			return err
		}
	}
	return out.Flush()
}

// readHashes reads count hashes of a tile level, starting at the index first.
func (t *tree) readHashes(level int, first uint64, count int) ([]merkle.Hash, error) {
	if level == 0 {
		first -= t.from * merkle.TileWidth
	}
	b := make([]byte, count*merkle.HashSize)
	if n, err := t.file.ReadAt(b, int64(t.starts[level]+first*merkle.HashSize)); n < len(b) {
		return nil, err
	}
	return hashesOf(b), nil
}

func hashesOf(b []byte) []merkle.Hash {
	out := make([]merkle.Hash, len(b)/merkle.HashSize)
	for i := range out {
		out[i] = merkle.Hash(b[i*merkle.HashSize:])
	}
	return out
}

// TileHashes implements archive.HashReader.
func (t *tree) TileHashes(tile merkle.Tile) ([]merkle.Hash, error) {
	width := merkle.TileWidthAt(tile.Level, tile.Index, t.size)
	if tile.Level < 0 || width < tile.Width || (tile.Level == 0 && tile.Index < t.from) {
		return nil, fmt.Errorf("%w: %s", merkle.ErrRange, tile.Path())
	}
	hashes, err := t.readHashes(tile.Level, tile.Index*merkle.TileWidth, width)
	if err != nil {
		return nil, err
	}
	if width < merkle.TileWidth {
		return hashes[:tile.Width], nil // the root is computed from the partial tiles
	}
	parent, err := t.readHashes(tile.Level+1, tile.Index, 1)
	if err != nil {
		return nil, err
	}
	if merkle.RootOf(hashes) != parent[0] {
		return nil, retryf("the node's %s does not match its parent hash", tile.Path())
	}
	return hashes[:tile.Width], nil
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
