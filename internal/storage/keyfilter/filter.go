package keyfilter

import (
	"errors"
	"io"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// ErrCorrupt indicates that a file is not the intact filter of the segment. It is not a
// *vfs.CorruptError, because no data is lost.
var ErrCorrupt = errors.New("the key filter file is corrupt")

// A Filter reads a filter file. It is safe for concurrent use.
type Filter struct {
	file    io.ReaderAt
	blocks  uint64
	upper   tree            // the levels that stay in memory
	base    uint            // height of upper[0] above the pages' roots: groupHeight, or 0 for a single group
	checked []atomic.Uint32 // the checksum with which each page has led to its root, or 0
}

// Open loads the upper nodes of a segment's filter. The caller keeps file open while it uses the
// result.
func Open(file io.ReaderAt, segment tlog.Descriptor) (*Filter, error) {
	f := &Filter{file: file, blocks: stateproof.FilterBlocks(segment.Entries)}
	pages := pageCount(f.blocks)
	trailer := make([]byte, FileBytes(segment.Entries)-pages*pageBytes)
	if err := f.readChecked(trailer, pages*pageBytes); err != nil {
		return nil, err
	}
	if merkle.Hash(trailer[pages*merkle.HashSize:]) != segment.Root {
		return nil, ErrCorrupt
	}
	f.checked = make([]atomic.Uint32, pages)
	level := decodeHashes(trailer[:pages*merkle.HashSize])
	if pages > 1<<groupHeight {
		f.base = groupHeight
		level = rootsOf(level, 1<<groupHeight)
	}
	f.upper = newTree(level, 0)
	return f, nil
}

// Root returns the root of the filter's tree.
func (f *Filter) Root() merkle.Hash { return f.upper.root() }

// readFull fills b. A file that is too short is corrupt.
func readFull(file io.ReaderAt, b []byte, offset uint64) error {
	n, err := file.ReadAt(b, int64(offset))
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if n < len(b) {
		return ErrCorrupt
	}
	return nil
}

// readChecked fills b, which ends with its checksum.
func (f *Filter) readChecked(b []byte, offset uint64) error {
	if err := readFull(f.file, b, offset); err != nil {
		return err
	}
	if !hasValidChecksum(b) {
		return ErrCorrupt
	}
	return nil
}

var pagePool = sync.Pool{New: func() any { return new(page) }}

// readPage reads a page, and verifies that it leads to the filter's root, because a misplaced page
// has a valid checksum too. It hashes each page only once.
func (f *Filter) readPage(p *page, number uint64) error {
	p.blocks = min(f.blocks-number*pageBlocks, pageBlocks)
	if err := f.readChecked(p.data[:], number*pageBytes); err != nil {
		return err
	}
	sum := p.checksum()
	if sum != 0 && f.checked[number].Load() == sum {
		return nil
	}
	root, err := f.pageRoot(number)
	if err != nil {
		return err
	}
	if p.finish() != root || p.checksum() != sum {
		return ErrCorrupt
	}
	f.checked[number].Store(sum)
	return nil
}

// Excludes reports whether the filter shows that the segment has no version of the key.
func (f *Filter) Excludes(d *stateproof.KeyDigest) (bool, error) {
	p, i := pagePool.Get().(*page), d.BlockIndex(f.blocks)
	defer pagePool.Put(p)
	if err := f.readPage(p, i/pageBlocks); err != nil {
		return false, err
	}
	return p.block(i % pageBlocks).Excludes(d), nil
}

// Prove returns the blocks at indexes and their multi-proof, which it has verified to lead to Root.
// It returns merkle.ErrRange unless the indexes are strictly ascending and within the filter.
func (f *Filter) Prove(indexes []uint64) ([]stateproof.Block, []merkle.Hash, error) {
	if len(indexes) == 0 {
		return nil, nil, nil
	}
	for i, index := range indexes {
		if index >= f.blocks || (i > 0 && index <= indexes[i-1]) {
			return nil, nil, merkle.ErrRange
		}
	}
	w := proofWalk{filter: f, page: pagePool.Get().(*page), indexes: indexes,
		blocks: make([]stateproof.Block, 0, len(indexes)), hashes: make([]merkle.Hash, 0, pageLevel+groupHeight+len(f.upper))}
	defer pagePool.Put(w.page)
	if err := w.visitUpper(f.base+uint(len(f.upper)-1), 0); err != nil {
		return nil, nil, err
	}
	return w.blocks, w.hashes, nil
}

// A proofWalk visits the tree from left to right, and collects a multi-proof.
type proofWalk struct {
	filter  *Filter
	indexes []uint64 // the blocks that are still to be visited
	group   tree     // the current group
	page    *page
	first   uint64 // index of the page's first block
	blocks  []stateproof.Block
	hashes  []merkle.Hash
}

func (w *proofWalk) hasIndexBelow(end uint64) bool { return len(w.indexes) > 0 && w.indexes[0] < end }

// visitUpper visits node i of the level that is height above the pages' roots.
func (w *proofWalk) visitUpper(height uint, i uint64) error {
	f := w.filter
	if i<<height >= pageCount(f.blocks) {
		return nil
	}
	if !w.hasIndexBelow((i + 1) << (pageLevel + height)) {
		w.hashes = append(w.hashes, w.upperNode(height, i))
		return nil
	}
	if height == 0 {
		if err := f.readPage(w.page, i); err != nil {
			return err
		}
		w.first = i * pageBlocks
		w.visitPage(pageLevel, 0)
		return nil
	}
	if height == f.base {
		group, err := f.cachedGroup(i)
		if err != nil {
			return err
		}
		w.group = group
	}
	if err := w.visitUpper(height-1, 2*i); err != nil {
		return err
	}
	return w.visitUpper(height-1, 2*i+1)
}

// upperNode returns a node that is in memory or in the current group.
func (w *proofWalk) upperNode(height uint, i uint64) merkle.Hash {
	if base := w.filter.base; height >= base {
		return w.filter.upper[height-base][i]
	}
	return w.group[height][i%(1<<(groupHeight-height))]
}

// visitPage visits a node of the current page.
func (w *proofWalk) visitPage(level uint, i uint64) {
	switch {
	case !w.page.hasNode(level, i):
	case !w.hasIndexBelow(w.first + (i+1)<<level):
		w.hashes = append(w.hashes, w.page.node(level, i))
	case level == 0:
		w.blocks, w.indexes = append(w.blocks, *w.page.block(i)), w.indexes[1:]
	default:
		w.visitPage(level-1, 2*i)
		w.visitPage(level-1, 2*i+1)
	}
}
