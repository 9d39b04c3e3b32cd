package archive_test

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
)

var identity = archive.Identity{Format: 1, LedgerID: "ledger-1", Origin: "scribe/ledger-1"}

// history is a ledger with leaves and a tree but no values.
type history struct {
	leaves []merkle.Hash
	tree   *tlog.Tree
}

func newHistory() *history {
	tree, err := tlog.NewTree(&tlog.Frontier{}, nil, nil)
	if err != nil {
		panic(err)
	}
	return &history{tree: tree}
}

// grow appends entries, which differ between branches.
func (h *history) grow(to uint64, branch byte) *history {
	for n := uint64(len(h.leaves)); n < to; n++ {
		leaf := merkle.Hash(sha256.Sum256(binary.BigEndian.AppendUint64([]byte{branch}, n)))
		h.leaves = append(h.leaves, leaf)
		h.tree.Append(leaf)
	}
	return h
}

// fork returns a new history with the same first size entries.
func (h *history) fork(size uint64) *history {
	f := newHistory()
	f.leaves = append(f.leaves, h.leaves[:size]...)
	f.tree.Append(f.leaves...)
	return f
}

func (h *history) ReadLeaves(first uint64, dst []merkle.Hash) error {
	copy(dst, h.leaves[first:])
	return nil
}

func (h *history) RootAt(size uint64) (merkle.Hash, error) { return h.tree.RootAt(size, h) }

func (h *history) TileHashes(t merkle.Tile) ([]merkle.Hash, error) { return h.tree.TileHashes(t, h) }

// state returns the state of the first size entries, split into segments at the given seqs.
func (h *history) state(size uint64, ends ...uint64) *manifest.State {
	var f tlog.Frontier
	for _, leaf := range h.leaves[:size] {
		f.Append(leaf)
	}
	s := &manifest.State{Version: size, ClusterID: identity.LedgerID, TreeSize: size,
		SealPoint: manifest.SealPoint{AppliedIndex: size, AppliedTerm: 1, Frontier: f.Marshal()}}
	first := uint64(0)
	for _, end := range append(ends, size) {
		if end <= first {
			continue
		}
		root := merkle.Hash(sha256.Sum256(binary.BigEndian.AppendUint64(h.leaves[first][:], end)))
		s.Segments = append(s.Segments, manifest.Segment{FirstSeq: first, LastSeq: end - 1, Entries: end - first, Root: root,
			Bytes: 100, Tier: manifest.Cold,
			Object: manifest.Object{Name: objstore.SegmentName(first, end-1, root), Bytes: 100, SHA256: root, MetaOffset: 50}})
		first = end
	}
	return s
}

// publication returns the Publication for a state.
func (h *history) publication(s *manifest.State) archive.Publication {
	root, err := h.RootAt(s.TreeSize)
	if err != nil {
		panic(err)
	}
	c := tlog.Checkpoint{Origin: identity.Origin, Size: s.TreeSize, Root: root}
	text, err := c.Text()
	if err != nil {
		panic(err)
	}
	return archive.Publication{Identity: identity, State: s, Checkpoint: []byte(text), Tree: h, Parallel: 1, Retry: instantRetry}
}

func (h *history) publish(s objstore.Store, size uint64, ends ...uint64) error {
	return archive.Publish(context.Background(), s, h.publication(h.state(size, ends...)))
}

// instantRetry makes three attempts without waiting.
var instantRetry = objstore.Retry{Sleep: func(context.Context, time.Duration) error { return nil }}

func newClaimedStore(t testing.TB, opts objstore.MemOptions) *objstore.Mem {
	t.Helper()
	s := objstore.NewMem(opts)
	if err := archive.Claim(t.Context(), s, identity); err != nil {
		t.Fatal(err)
	}
	return s
}

// mustRead reads the archive and returns the published size, or 0 if nothing is published.
func mustRead(t testing.TB, s objstore.Store) uint64 {
	t.Helper()
	p, err := archive.Read(context.Background(), s)
	if errors.Is(err, archive.ErrNothingPublished) {
		return 0
	}
	testkit.NoError(t, err)
	checkTiles(t, s, p.Checkpoint)
	return p.State.TreeSize
}

// checkTiles recomputes a checkpoint's root from the published tiles and checks each tile against
// the level above.
func checkTiles(t testing.TB, s objstore.Store, c tlog.Checkpoint) {
	t.Helper()
	read := func(tile merkle.Tile) []merkle.Hash {
		b, _, err := objstore.ReadAll(context.Background(), s, objstore.TileName(tile), 1<<20)
		if err != nil || len(b) != tile.Width*merkle.HashSize {
			t.Fatalf("tile %s of %d entries: %d bytes, %v", tile.Path(), c.Size, len(b), err)
		}
		out := make([]merkle.Hash, tile.Width)
		for i := range out {
			copy(out[i][:], b[i*merkle.HashSize:])
		}
		return out
	}
	var f tlog.Frontier
	var below []merkle.Hash // roots of the full tiles one level down
	for level := 0; c.Size>>(8*level) > 0; level++ {
		var complete []merkle.Hash
		for i := uint64(0); ; i++ {
			w := merkle.TileWidthAt(level, i, c.Size)
			if w == 0 {
				break
			}
			hashes := read(merkle.Tile{Level: level, Index: i, Width: w})
			for k, h := range hashes {
				if level == 0 {
					f.Append(h)
				} else if h != below[int(i)*merkle.TileWidth+k] {
					t.Fatalf("hash %d of tile %d of level %d is not that of the tile below", k, i, level)
				}
			}
			if w == merkle.TileWidth {
				complete = append(complete, merkle.RootOf(hashes))
			}
		}
		below = complete
	}
	if f.Size() != c.Size || f.Root() != c.Root {
		t.Fatalf("the tiles have root %s at size %d, but the checkpoint has %s at size %d", f.Root(), f.Size(), c.Root, c.Size)
	}
}

// contents returns the ETags of a store's objects by key.
func contents(t testing.TB, s objstore.Store) map[string]string {
	t.Helper()
	out := map[string]string{}
	for after := ""; ; {
		page, err := s.List(context.Background(), "", after, 0)
		testkit.NoError(t, err)
		for _, o := range page.Objects {
			out[o.Key] = o.ETag
		}
		if after = page.Next; after == "" {
			return out
		}
	}
}
