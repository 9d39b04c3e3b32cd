package ledger

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/storage/thintail"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	// After sequentialReads adjacent reads of omitted parts, a thin source reads thinAheadBytes ahead.
	// A compaction would otherwise make one request for every 256 entries.
	sequentialReads, thinAheadBytes = 8, 1 << 20
	// cachedTiles is the number of ledger tiles, of 8 KiB each, that stay in memory after their use.
	cachedTiles = 512
	// maxKeptTiles limits the tiles that KeepRootAt remembers.
	maxKeptTiles = 16
)

// A thinSource reads a segment from its thin tail, and the omitted parts from its object.
type thinSource struct {
	forwardingSource
	tail       *thintail.Tail
	metaOffset int64
	// lastEnd is the end of the last omitted part of the tail that was read, and streak counts the
	// adjacent reads before it. Concurrent readers only spoil this hint.
	lastEnd, streak *atomic.Int64
}

func newThinSource(tail *thintail.Tail, object segfile.Source, o manifest.Object) *thinSource {
	return &thinSource{forwardingSource: forwardingSource{object}, tail: tail, metaOffset: int64(o.MetaOffset),
		lastEnd: new(atomic.Int64), streak: new(atomic.Int64)}
}

// ReadAt implements segfile.Source.
func (s *thinSource) ReadAt(p []byte, off int64) (int, error) {
	if n, err := s.tail.ReadAt(p, off); !errors.Is(err, thintail.ErrOmitted) {
		return n, err
	}
	if off >= s.metaOffset {
		s.readAheadIfSequential(off, int64(len(p)))
	}
	return s.Source.ReadAt(p, off)
}

// ReadFresh implements segfile.Refresher. It does not hide corruption of the thin tail.
func (s *thinSource) ReadFresh(p []byte, off int64) (int, error) {
	if n, err := s.tail.ReadAt(p, off); !errors.Is(err, thintail.ErrOmitted) {
		return n, err
	}
	return s.forwardingSource.ReadFresh(p, off)
}

func (s *thinSource) readAheadIfSequential(off, n int64) {
	if s.lastEnd.Swap(off+n) != off {
		s.streak.Store(0)
		return
	}
	if s.streak.Add(1) >= sequentialReads && !s.IsPrefetched(off) {
		s.Prefetch(off, thinAheadBytes/n*n) // whole tiles
	}
}

// hasLocally reports whether the metadata tail of a cold table has the byte at this offset of the object.
func (t *table) hasLocally(off int64) bool {
	if t.thin != nil {
		return t.thin.Has(segfile.Handle{Offset: uint64(off), Length: 1})
	}
	return uint64(off) >= t.object.MetaOffset
}

// readLeaves fills dst with the leaves of t's entries from the seq first on.
func (t *table) readLeaves(first uint64, dst []merkle.Hash) error {
	if t.thin == nil {
		return t.Leaves(first, dst)
	}
	for len(dst) > 0 {
		n := min(uint64(len(dst)), tileEnd(first)-first)
		leaves, err := t.findLedgerTile(first / merkle.TileWidth)
		if err != nil {
			return err
		}
		if leaves != nil {
			copy(dst[:n], leaves[first%merkle.TileWidth:])
		} else if err := t.gatherLeaves(first, dst[:n]); err != nil {
			return err
		}
		first, dst = first+n, dst[n:]
	}
	return nil
}

// gatherLeaves reads leaves from the segment's own tiles, which can take a request for each.
func (t *table) gatherLeaves(first uint64, dst []merkle.Hash) error {
	return t.owner.forEach(len(dst), true, func(i int) error { return t.Leaves(first+uint64(i), dst[i:i+1]) })
}

// A cachedTile is a ledger tile with its hash, which also tells the tiles of two histories apart.
type cachedTile struct {
	node   merkle.Hash
	leaves *thintail.Leaves
}

// findLedgerTile returns a ledger tile from t's thin tail or from the store, verified against the
// ledger tree. It returns nil if neither has the right tile, and an error if the store is unreadable.
func (t *table) findLedgerTile(index uint64) (*thintail.Leaves, error) {
	s := t.owner
	node, ok := s.tileNode(index)
	if !ok {
		return nil, nil
	}
	slot := &s.tiles[index%cachedTiles]
	if cached := slot.Load(); cached != nil && cached.node == node {
		return cached.leaves, nil
	}
	leaves, err := t.thin.ReadTile(index)
	if vfs.IsCorrupt(err) {
		s.corruption.report(t.wrapError(err)) // has the thin tail renewed
	}
	if err != nil || merkle.RootOf(leaves[:]) != node {
		if err := quota.Pass(t.gate); err != nil {
			return nil, err
		}
		leaves, err = s.fetchTile(index)
		if err != nil && !vfs.IsCorrupt(err) {
			return nil, err
		}
		if err != nil || merkle.RootOf(leaves[:]) != node {
			s.opts.Logger.Debug("reading ledger tree tile from segments", "first", index*merkle.TileWidth, "error", err)
			return nil, nil
		}
	}
	slot.Store(&cachedTile{node, leaves})
	return leaves, nil
}

// tileNode returns the hash of a leaf tile, if the ledger tree is open and has the complete tile.
func (s *segments) tileNode(index uint64) (_ merkle.Hash, ok bool) {
	tree := s.rebuilder.tree.Load()
	if tree == nil {
		return merkle.Hash{}, false
	}
	nodes := tree.Level8(index*merkle.TileWidth, (index+1)*merkle.TileWidth)
	if len(nodes) == 0 {
		return merkle.Hash{}, false
	}
	return nodes[0], true
}

// fetchTile is the tileReader for the store. It does not verify the tile.
func (s *segments) fetchTile(index uint64) (*thintail.Leaves, error) {
	store, ok := s.opts.Cold.(TileStore)
	if !ok {
		return nil, &vfs.CorruptError{File: fmt.Sprintf("ledger tile %d", index), Reason: "the store has no tiles"}
	}
	leaves := new(thintail.Leaves)
	return leaves, store.ReadTile(index, leaves[:])
}

// readOwnTile is the tileReader for the current state.
func (l *Ledger) readOwnTile(index uint64) (*thintail.Leaves, error) {
	leaves, err := l.TileHashes(merkle.Tile{Index: index, Width: merkle.TileWidth})
	if err != nil {
		return nil, err
	}
	return (*thintail.Leaves)(leaves), nil
}

// MultiProof is like that of sstable.Table. It overlaps the reads of the tiles that a thin tail omits.
func (t *table) MultiProof(ordinals []uint64) ([]merkle.Hash, error) {
	if t.thin != nil {
		distinct := slices.CompactFunc(slices.Clone(ordinals), isSameTile)
		err := t.owner.forEach(len(distinct), true, func(i int) error {
			_, err := t.Inclusion(distinct[i]) // fills the cache
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return t.Table.MultiProof(ordinals)
}

// loadThinTiles concurrently reads the ledger tiles of those ascending seqs that are in thin segments, so
// that a proof finds the tiles in memory.
func (l *Ledger) loadThinTiles(seqs []uint64) error {
	var thin []uint64
	v := l.peekView()
	for _, seq := range seqs {
		if t := v.tableOf(seq); t != nil && t.thin != nil && !t.thin.HasTile(seq/merkle.TileWidth) {
			thin = append(thin, seq)
		}
	}
	if len(thin) < 2 {
		return nil
	}
	thin = slices.CompactFunc(thin, isSameTile)
	return l.segments.forEach(min(len(thin), cachedTiles), true, func(i int) error {
		return l.ReadLeaves(thin[i], make([]merkle.Hash, 1))
	})
}

func isSameTile(a, b uint64) bool { return a/merkle.TileWidth == b/merkle.TileWidth }

// KeepRootAt is like RootAt, for a root that the node checks again and again, also while the store is
// down. Thin tails keep the leaves that this root needs.
func (l *Ledger) KeepRootAt(size uint64) (merkle.Hash, error) {
	l.segments.keptTiles.add(size / merkle.TileWidth)
	return l.RootAt(size)
}

// keptTiles holds the ledger tiles of the latest calls to KeepRootAt. It is safe for concurrent use.
type keptTiles struct {
	mu      sync.Mutex
	indexes []uint64 // least recently used first; guarded by mu
}

func (k *keptTiles) add(index uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	others := slices.DeleteFunc(k.indexes, func(other uint64) bool { return other == index })
	k.indexes = append(others[max(0, len(others)+1-maxKeptTiles):], index)
}

// within returns the tiles that overlap the seqs from first to last.
func (k *keptTiles) within(first, last uint64) (indexes []uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, index := range k.indexes {
		if first/merkle.TileWidth <= index && index <= last/merkle.TileWidth {
			indexes = append(indexes, index)
		}
	}
	return indexes
}

func (t *table) lacksKeptTile() bool {
	return slices.ContainsFunc(t.owner.keptTiles.within(t.first, t.last), func(index uint64) bool { return !t.thin.HasTile(index) })
}
