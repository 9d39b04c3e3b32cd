package ledger

import (
	"cmp"
	"path"
	"slices"

	"github.com/scribe-ledger/scribe/merkle"
)

// An eviction writes the manifest and a metadata tail before it frees anything, and so does the thinning
// of a tail. A disk on which those do not fit would stay full with a healthy store. Writes must therefore
// stop while that space is still free.

// thinTileBytes covers the tiles that a thin tail has beside its sstable.ThinRanges.
const thinTileBytes = 6 * merkle.TileWidth * merkle.HashSize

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

// evictionBytes returns the free space that the writes of all evictions and thinnings need.
func (l *Ledger) evictionBytes(policy DiskPolicy) uint64 {
	// A seal must be able to replace the manifest too, because it lets the log's files go.
	current, _ := l.opts.FS.Stat(path.Join(l.opts.Dir, manifestName)) // A new ledger has none.
	manifestBytes := uint64(current.Size)
	if l.opts.Cold == nil || policy.StoreSharesDisk {
		return manifestBytes
	}
	v, err := l.acquire()
	if err != nil {
		return manifestBytes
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
	return max(manifestBytes+bytesToEvictAll(costs), largestThinTail)
}
