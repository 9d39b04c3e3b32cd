package fsck

import (
	"bytes"
	"context"
	"errors"
	"io"
	"sync"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// tileChecks limits the number of concurrent tile reads.
const tileChecks = 16

// tileWalk builds the ledger tree's tiles from its leaves, in order, and passes each to compare.
type tileWalk struct {
	compare func(merkle.Tile, []byte)
	levels  []tileLevel
}

type tileLevel struct {
	index uint64 // index of the tile being filled
	nodes []byte // its hashes so far
}

// addNode appends the next node of a level; level 0 holds the leaves.
func (w *tileWalk) addNode(level int, node merkle.Hash) {
	if level == len(w.levels) {
		w.levels = append(w.levels, tileLevel{})
	}
	l := &w.levels[level]
	l.nodes = append(l.nodes, node[:]...)
	if len(l.nodes) < merkle.TileWidth*merkle.HashSize {
		return
	}
	w.compare(merkle.Tile{Level: level, Index: l.index, Width: merkle.TileWidth}, l.nodes)
	root := merkle.RootOf(hashesOf(l.nodes))
	l.index, l.nodes = l.index+1, nil // compare retains the slice
	w.addNode(level+1, root)
}

// finish passes on the partial tiles at the right edge.
func (w *tileWalk) finish() {
	for level := range w.levels {
		if l := &w.levels[level]; len(l.nodes) > 0 {
			w.compare(merkle.Tile{Level: level, Index: l.index, Width: len(l.nodes) / merkle.HashSize}, l.nodes)
		}
	}
}

func hashesOf(b []byte) []merkle.Hash {
	out := make([]merkle.Hash, len(b)/merkle.HashSize)
	for i := range out {
		out[i] = merkle.Hash(b[i*merkle.HashSize:])
	}
	return out
}

// tileReader reads and compares tiles concurrently. wait waits for its goroutines.
type tileReader struct {
	b     *bucketChecker
	slots chan struct{}
	group sync.WaitGroup
}

func newTileReader(b *bucketChecker) *tileReader {
	return &tileReader{b: b, slots: make(chan struct{}, tileChecks)}
}

func (r *tileReader) wait() { r.group.Wait() }

// compareAsync starts comparing a tile with its expected contents. It blocks only until a slot is
// free.
func (r *tileReader) compareAsync(t merkle.Tile, want []byte) {
	r.start(func() { r.compareTile(t, want) })
}

// start runs check concurrently as soon as a slot is free, unless the context is done.
func (r *tileReader) start(check func()) {
	if r.b.ctx.Err() != nil {
		return
	}
	r.slots <- struct{}{}
	r.group.Go(func() {
		defer func() { <-r.slots }()
		check()
	})
}

const lostTile = "proofs built from tiles; proofs from segments are not affected"

func (r *tileReader) compareTile(t merkle.Tile, want []byte) {
	b := r.b
	got, name, err := b.readTile(t)
	defer b.advanceProgress(int64(len(want)))
	switch {
	case errors.Is(err, objstore.ErrNotFound):
		b.addCorruption(KindTile, name, 0, lostTile, remedyTile, "the tile is missing")
		return
	case err != nil:
		b.addUnreadable(name, err)
		return
	}
	b.updateCounts(func(c *Checked) { c.Tiles++ })
	if at := differAt(got, want); at >= 0 {
		b.addCorruption(KindTile, name, int64(at), lostTile, remedyTile,
			"the tile does not match the entries: it has %d bytes, of which the first %d are correct; expected %d", len(got), at, len(want))
	}
}

// differAt returns the first offset at which a and b differ, or -1 if they are equal.
func differAt(a, b []byte) int {
	if bytes.Equal(a, b) {
		return -1
	}
	n := min(len(a), len(b))
	for i := range n {
		if a[i] != b[i] {
			return i
		}
	}
	return n
}

// checkPartial checks that a partial tile from an earlier publication is a prefix of the current
// tile at its position.
func (r *tileReader) checkPartial(t merkle.Tile, size uint64) {
	whole := t
	whole.Width = merkle.TileWidthAt(t.Level, t.Index, size)
	if whole.Width <= t.Width {
		return // it belongs to the current or a later tree
	}
	r.slots <- struct{}{}
	r.group.Go(func() {
		defer func() { <-r.slots }()
		name := objstore.TileName(t)
		got, err := r.b.readObject(name, int64(merkle.TileWidth*merkle.HashSize))
		if err != nil {
			r.b.addUnreadable(name, err)
			return
		}
		r.b.updateCounts(func(c *Checked) { c.Tiles++ })
		want, _, err := r.b.readTile(whole)
		if err != nil {
			return // already reported
		}
		if !bytes.HasPrefix(want, got) || len(got) != t.Width*merkle.HashSize {
			r.b.addCorruption(KindTile, name, int64(max(0, differAt(got, want[:min(len(want), len(got))]))), "", remedyTile,
				"the tile is not the beginning of %s", objstore.TileName(whole))
		}
	})
}

// checkTiles compares the remaining tiles and waits for all comparisons.
func (b *bucketChecker) checkTiles() error {
	defer b.streams.wait()
	if b.state == nil {
		return nil
	}
	if b.tree.broken != "" {
		b.addNotice(KindNotChecked, objstore.TilePrefix, "", "not checked: the remaining tiles, because %s", b.tree.broken)
		return nil
	}
	b.walk.finish()
	b.streams.wait()
	size := b.state.TreeSize
	for _, t := range b.seen.partial {
		b.streams.checkPartial(t, size)
	}
	for level, n := range b.seen.tiles {
		size >>= merkle.TileHeight
		if n > 0 && b.seen.newest[level] >= size {
			b.addNotice(KindLeftOver, objstore.TilePrefix, "nothing: the next publication reuses them if they match",
				"there are tiles of level %d beyond the newest manifest", level)
		}
	}
	return nil
}

// addTiles takes the leaves of an unreadable segment from the archive's tiles, so that later
// segments can still be checked. The root check later shows whether those leaves are correct.
func (b *bucketChecker) addTiles(s *manifest.Segment) bool {
	for seq := b.tree.frontier.Size(); seq <= s.LastSeq; {
		leaves, ok := b.leafTile(seq / merkle.TileWidth)
		if !ok {
			return false
		}
		for _, leaf := range leaves[seq%merkle.TileWidth:] {
			if seq > s.LastSeq {
				break
			}
			b.tree.addLeaf(leaf)
			seq++
		}
	}
	b.addNotice(KindNotChecked, objectOf(s), "",
		"the ledger root was computed with leaves from tiles, because those of segment %s could not be read", idOf(s))
	return true
}

// leafTile reads a leaf tile. If the tile is full and its parent tile exists, leafTile verifies the
// tile against the parent.
func (b *bucketChecker) leafTile(index uint64) ([]merkle.Hash, bool) {
	read := func(level int, index uint64) ([]merkle.Hash, string, bool) {
		t := merkle.Tile{Level: level, Index: index, Width: merkle.TileWidthAt(level, index, b.state.TreeSize)}
		data, name, err := b.readTile(t)
		return hashesOf(data), name, err == nil && len(data) == t.Width*merkle.HashSize
	}
	leaves, name, ok := read(0, index)
	if !ok || len(leaves) < merkle.TileWidth {
		return leaves, ok
	}
	if above, _, ok := read(1, index/merkle.TileWidth); ok && merkle.RootOf(leaves) != above[index%merkle.TileWidth] {
		b.addCorruption(KindTile, name, 0, lostTile, remedyTile, "the tile's hash does not match its parent tile")
		return nil, false
	}
	return leaves, true
}

// readObject returns an object without verifying it, truncated to limit+1 bytes.
func (b *bucketChecker) readObject(name string, limit int64) ([]byte, error) {
	var data []byte
	err := b.retry.Do(b.ctx, func(ctx context.Context) error {
		r, err := b.store.Get(ctx, name, 0, objstore.Rest)
		if err != nil {
			return err
		}
		data = make([]byte, min(r.Length, limit+1))
		_, err = io.ReadFull(r, data)
		return errors.Join(err, r.Close())
	})
	return data, err
}
