package ledger

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// A read that finds corruption in the meta tail of a segment file waits while the tail's derived
// data is rebuilt from the entries, and then succeeds. No other copy is needed. The corrupt bytes
// are overwritten with the original ones, so the file keeps its hash and open tables stay valid. An
// interrupted rebuild is repeated by the next read that needs it.

// ErrRebuilt is wrapped around the corruption that VerifyCopy found and has repaired.
var ErrRebuilt = errors.New("rebuilt from the entries")

// rebuildPause is how long reads of a table do not repeat a rebuild that repaired nothing.
const rebuildPause = time.Minute

// A derivedRebuilder rebuilds the derived data of segment files, one at a time.
type derivedRebuilder struct {
	mu   sync.Mutex
	tree *atomic.Pointer[tlog.Tree] // holds nil until the ledger is open
}

// A rebuildingSource reads a segment file, and rebuilds its derived data if that is corrupt.
type rebuildingSource struct {
	*segfile.FileSource
	owner *segments
	info  sstable.Info // zero until the segment's root is known

	attempts atomic.Uint64 // finished rebuilds
	mu       sync.Mutex    // held during a rebuild
	retryAt  time.Time     // guarded by mu
}

// ReadAt implements segfile.Source. It handles an unreadable sector like a checksum failure.
func (s *rebuildingSource) ReadAt(p []byte, off int64) (int, error) {
	n, err := s.FileSource.ReadAt(p, off)
	if err != nil && vfs.IsCorrupt(err) {
		return s.ReadFresh(p, off)
	}
	return n, err
}

// ReadFresh implements segfile.Refresher.
func (s *rebuildingSource) ReadFresh(p []byte, off int64) (int, error) {
	if seen := s.attempts.Load(); s.info.ID != "" && isInMetaTail(s.FileSource, off) {
		// Reading the nodes can repair leaf tiles, so it precedes the lock, and those repairs omit it.
		var nodes []merkle.Hash
		if sstable.IsInLedgerNodes(s.FileSource, uint64(off)) {
			nodes = s.owner.findLedgerNodes(s.info)
		}
		s.mu.Lock()
		if now := s.owner.opts.Now; s.attempts.Load() == seen && !now().Before(s.retryAt) {
			// The ledger nodes can be rebuilt only once the ledger is open.
			if !s.owner.rebuildDerived(s.Name(), s.info, off, nodes) && s.owner.rebuilder.tree.Load() != nil {
				s.retryAt = now().Add(rebuildPause)
			}
			s.attempts.Add(1)
		}
		s.mu.Unlock()
	}
	return s.FileSource.ReadAt(p, off)
}

func isInMetaTail(src segfile.Source, off int64) bool {
	file, err := segfile.Open(src)
	return err == nil && uint64(off) >= file.MetaOffset()
}

// RebuildDerived repairs the file of a segment if err reports corruption in its derived data, and
// reports whether it changed the file. It is for callers that read the file themselves. It is safe
// for concurrent use.
func (l *Ledger) RebuildDerived(part SegmentPart, err error) bool {
	info := sstable.Info{ID: part.ID(), FirstSeq: part.FirstSeq, LastSeq: part.LastSeq, Root: part.Root}
	return l.segments.rebuildAfter(err, l.dir.segmentFile(info.ID), info)
}

// rebuildAfter calls rebuildDerived if err reports corruption.
func (s *segments) rebuildAfter(err error, name string, info sstable.Info) bool {
	corrupt, ok := errors.AsType[*vfs.CorruptError](err)
	return ok && s.rebuildDerived(name, info, corrupt.Offset, s.findLedgerNodes(info))
}

// findLedgerNodes returns the ledger nodes that a segment must store, or nil if they are unavailable.
func (s *segments) findLedgerNodes(info sstable.Info) []merkle.Hash {
	tree := s.rebuilder.tree.Load()
	if tree == nil {
		return nil
	}
	// Without the nodes, a rebuild still restores the other derived data.
	nodes, _ := tree.ReadLevel8(info.FirstSeq, info.LastSeq+1, treePages{segments: s, isForRebuild: true})
	return nodes
}

// rebuildDerived rebuilds the derived data of the named segment file, which is corrupt at off. It
// reports whether it changed the file. nodes is nil or the result of findLedgerNodes.
func (s *segments) rebuildDerived(name string, info sstable.Info, off int64, nodes []merkle.Hash) bool {
	// The name may refer to a new file at any time, so the same handle is read and written.
	f, err := s.opts.FS.OpenRW(name)
	if err != nil {
		return false
	}
	defer f.Close()
	src, err := segfile.NewFileSource(name, f)
	if err != nil || !isInMetaTail(src, off) {
		return false
	}
	changed, err := s.writeDerived(src, f, &info, nodes)
	if err == nil && changed {
		err = f.Sync()
	}
	if err != nil {
		s.opts.Logger.Warn("cannot rebuild the derived data of a corrupt segment", "segment", info.ID, "offset", off, "error", err)
	} else if changed {
		s.opts.Logger.Warn("derived data of a segment was corrupt and has been rebuilt; check the disk", "segment", info.ID, "offset", off)
	}
	return changed && err == nil
}

func (s *segments) writeDerived(src segfile.Source, out vfs.File, info *sstable.Info, known []merkle.Hash) (changed bool, err error) {
	s.rebuilder.mu.Lock()
	defer s.rebuilder.mu.Unlock()
	var files [2]vfs.File
	for i, suffix := range [...]string{".tail", ".spill"} {
		var drop func()
		files[i], drop, err = s.dir.createScratch(s.dir.segmentFile(info.ID)+suffix, func(time.Duration) error { return nil })
		if err != nil {
			return false, err
		}
		defer drop()
	}
	nodes := make([]merkle.Hash, (info.LastSeq+1)/merkle.TileWidth-info.FirstSeq/merkle.TileWidth)
	copy(nodes, known)
	return sstable.Rebuild(s.closing, src, out, info, sstable.RebuildOptions{Tail: files[0], LedgerNodes: nodes,
		Writer: sstable.WriterOptions{Compression: s.opts.Compression, BlockBytes: s.opts.BlockBytes, Scratch: files[1]}})
}

// computeLedgerNodes returns the ledger tree nodes that t's entries complete. It computes them from
// the leaves, which begin in earlier segments.
func (v *view) computeLedgerNodes(t *table) (nodes []merkle.Hash, err error) {
	leaves := make([]merkle.Hash, merkle.TileWidth)
	for tile := t.first / merkle.TileWidth; tile < (t.last+1)/merkle.TileWidth; tile++ {
		if err := v.readLeaves(tile*merkle.TileWidth, leaves); err != nil {
			return nil, err
		}
		nodes = append(nodes, merkle.RootOf(leaves))
	}
	return nodes, nil
}
