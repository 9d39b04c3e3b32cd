package keyfilter

import (
	"errors"
	"io"
	"slices"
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
	upper   [][]merkle.Hash // the levels from pageLevel to the root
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
	level := make([]merkle.Hash, pages)
	f.checked = make([]atomic.Uint32, pages)
	for i := range level {
		level[i] = merkle.Hash(trailer[i*merkle.HashSize:])
	}
	for f.upper = append(f.upper, level); len(level) > 1; f.upper = append(f.upper, level) {
		parents := make([]merkle.Hash, 0, (len(level)+1)/2)
		for children := range slices.Chunk(level, 2) {
			parents = append(parents, merkle.RootOf(children))
		}
		level = parents
	}
	return f, nil
}

// Root returns the root of the filter's tree.
func (f *Filter) Root() merkle.Hash { return f.upper[len(f.upper)-1][0] }

// readChecked fills b, which ends with its checksum.
func (f *Filter) readChecked(b []byte, offset uint64) error {
	n, err := f.file.ReadAt(b, int64(offset))
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if n < len(b) || !hasValidChecksum(b) {
		return ErrCorrupt
	}
	return nil
}

var pagePool = sync.Pool{New: func() any { return new(page) }}

func (f *Filter) readPage(p *page, number uint64) error {
	p.blocks = min(f.blocks-number*pageBlocks, pageBlocks)
	return f.readChecked(p.data[:], number*pageBytes)
}

// isGenuine reports whether a page leads to the filter's root. It hashes each page only once.
func (f *Filter) isGenuine(p *page, number uint64) bool {
	sum := p.checksum()
	if sum != 0 && f.checked[number].Load() == sum {
		return true
	}
	if p.finish() != f.upper[0][number] || p.checksum() != sum {
		return false
	}
	f.checked[number].Store(sum)
	return true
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
		blocks: make([]stateproof.Block, 0, len(indexes)), hashes: make([]merkle.Hash, 0, pageLevel+len(f.upper))}
	defer pagePool.Put(w.page)
	if err := w.visitUpper(uint(len(f.upper)-1), 0); err != nil {
		return nil, nil, err
	}
	return w.blocks, w.hashes, nil
}

// A proofWalk visits the tree from left to right, and collects a multi-proof.
type proofWalk struct {
	filter  *Filter
	indexes []uint64 // the blocks that are still to be visited
	page    *page
	first   uint64 // index of the page's first block
	blocks  []stateproof.Block
	hashes  []merkle.Hash
}

func (w *proofWalk) hasIndexBelow(end uint64) bool { return len(w.indexes) > 0 && w.indexes[0] < end }

// visitUpper visits node i of the level that is height above the pages' roots.
func (w *proofWalk) visitUpper(height uint, i uint64) error {
	switch level := w.filter.upper[height]; {
	case i >= uint64(len(level)):
	case !w.hasIndexBelow((i + 1) << (pageLevel + height)):
		w.hashes = append(w.hashes, level[i])
	case height > 0:
		if err := w.visitUpper(height-1, 2*i); err != nil {
			return err
		}
		return w.visitUpper(height-1, 2*i+1)
	default:
		if err := w.filter.readPage(w.page, i); err != nil {
			return err
		}
		if !w.filter.isGenuine(w.page, i) {
			return ErrCorrupt
		}
		w.first = i * pageBlocks
		w.visitPage(pageLevel, 0)
	}
	return nil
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
