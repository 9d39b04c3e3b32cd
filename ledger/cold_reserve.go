package ledger

import (
	"cmp"
	"fmt"
	"path"
	"slices"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/vfs"
)

// An eviction writes the manifest and a metadata tail before it frees anything, and so does the thinning
// of a tail. A disk on which those do not fit would stay full with a healthy store. Writes must therefore
// stop while that space is still free.

// thinTileBytes covers the tiles that a thin tail has beside its sstable.ThinRanges.
const thinTileBytes = 6 * merkle.TileWidth * merkle.HashSize

// diskBlockBytes is the usual unit in which a file system allocates space.
const diskBlockBytes = 4 << 10

// An evictionCost is the space that the eviction of one segment writes, and then frees.
type evictionCost struct{ tail, data uint64 }

// bytesToEvictAll returns the free space from which all segments can be evicted. The smallest tails go
// first, and each eviction makes space for the next.
func bytesToEvictAll(costs []evictionCost) (need uint64) {
	slices.SortFunc(costs, func(a, b evictionCost) int { return cmp.Compare(a.tail, b.tail) })
	var freed uint64
	for _, c := range costs {
		need = max(need, subClamped(c.tail, freed))
		freed += c.data
	}
	return need
}

// evictionBytes returns the free space that the writes of all evictions need, and that of all thinnings.
func (l *Ledger) evictionBytes(policy DiskPolicy) (forEvictions, forThinnings uint64) {
	// A seal must be able to replace the manifest too, because it lets the log's files go.
	current, _ := l.opts.FS.Stat(path.Join(l.opts.Dir, manifestName)) // A new ledger has none.
	manifestBytes := uint64(current.Size)
	if l.opts.Cold == nil || policy.StoreSharesDisk {
		return manifestBytes, 0
	}
	v, err := l.acquire()
	if err != nil {
		return manifestBytes, 0
	}
	defer v.release()
	x := l.segments.newThinning(v.state, policy)
	var costs []evictionCost
	var largestThinTail uint64
	for i, t := range v.tables {
		g := &v.state.Segments[i]
		// An owner that evicts nothing now, as when it is fenced, may do so later.
		mayBeEvicted := policy.CanEvict == nil || policy.CanEvict(g)
		switch {
		case !t.isCold() && mayBeEvicted:
			costs = append(costs, evictionCost{tail: t.Info().Bytes - t.MetaOffset(), data: t.MetaOffset()})
		case t.isCold() && t.thin == nil && x.isLargeEnough(g):
			largestThinTail = max(largestThinTail, t.ThinBytes()+thinTileBytes)
		}
	}
	return manifestBytes + bytesToEvictAll(costs), largestThinTail
}

// checkEvictionsFit returns vfs.ErrReserved if the file that a flush has just written leaves too little space
// for evictions. Rejecting writes is not enough, because a follower appends for as long as its log has
// files, and because the waiting flushes would take whatever an eviction frees.
func (l *Ledger) checkEvictionsFit() error {
	if l.opts.Cold == nil {
		return nil
	}
	usage, err := l.DiskUsage()
	// The eighth covers the growth of the manifest, and the files' last blocks.
	need := usage.forEvictions + usage.forEvictions/8 + 2*diskBlockBytes
	if err != nil || usage.free >= need { // A disk that cannot be measured sets no limit.
		return nil
	}
	return fmt.Errorf("%w: the segment would leave %d bytes, but evictions need %d", vfs.ErrReserved, usage.free, need)
}
