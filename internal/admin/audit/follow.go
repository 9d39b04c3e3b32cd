package audit

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// leafRun yields the leaf hashes of consecutive entries in seq order.
type leafRun interface {
	// nextBucket returns the next group of leaves, or none at the end. A zero hash marks a missing
	// entry. The result stays valid during the next call, but not the call after that. rewind
	// restarts the run.
	nextBucket() ([]merkle.Hash, error)
	rewind()
}

// mismatches describes how a run differs from the signed ledger.
type mismatches struct {
	changed []span // seq ranges with at least one modified entry; one entry each where proofs allow
	missing bool   // some entries were missing
	more    bool   // the search stopped early, so there may be others
}

func (u *mismatches) isEmpty() bool { return len(u.changed) == 0 && !u.missing }

// maxChanged limits the number of modified entries located per run, since each costs several
// proofs.
const maxChanged = 100

// extendRun advances p over run, which starts at seq first, and locates the entries that differ
// from the signed ledger. Entries past the checkpoint are ignored. Where no proof is available,
// entries are accepted provisionally and verified at the next provable position. At the end of the
// checkpoint, they are verified against the signed root.
func (p *treeCursor) extendRun(ctx context.Context, first uint64, run leafRun) (u mismatches, err error) {
	begin, good, whole := p.frontier, p.provenSize, p.frontier.Size() == first
	p.tiles = p.tiles[:0]
	if whole {
		if whole, err = p.appendRun(run); err != nil {
			return u, err
		}
	}
	if whole {
		if ok, err := p.verifyFrontier(ctx, &p.frontier); ok || err != nil {
			return u, p.recordVerdict(ok, err)
		}
	}
	p.frontier, p.provenSize = begin, good
	run.rewind()
	for at := first; !u.more && !p.ended; {
		leaves, err := run.nextBucket()
		if err != nil {
			return u, err
		}
		if len(leaves) == 0 {
			break
		}
		// a proof may have moved the frontier past these leaves
		skip := min(uint64(len(leaves)), p.frontier.Size()-at)
		at += uint64(len(leaves))
		if err := p.searchBucket(ctx, leaves[skip:], &u); err != nil {
			return u, err
		}
	}
	return u, nil
}

// appendRun advances the frontier over run and reports whether run was complete. It hashes one
// bucket while reading the next.
func (p *treeCursor) appendRun(run leafRun) (whole bool, err error) {
	var hashing sync.WaitGroup
	for {
		leaves, err := run.nextBucket()
		gap := slices.Index(leaves, merkle.Hash{})
		hashing.Wait()
		if leaves = p.trimToCheckpoint(leaves); err != nil || len(leaves) == 0 {
			return err == nil, err
		}
		if gap >= 0 && gap < len(leaves) {
			return false, nil
		}
		hashing.Go(func() { p.tiles = append(p.tiles, appendLeaves(&p.frontier, leaves)...) })
	}
}

// recordVerdict records whether the frontier was verified or had no proof available. It returns all
// other errors to the caller.
func (p *treeCursor) recordVerdict(ok bool, err error) error {
	if ok {
		p.provenSize = p.frontier.Size()
	}
	if isUnproven(err) {
		p.proofMissing, err = true, nil
	}
	return err
}

// trimToCheckpoint drops the leaves past the checkpoint.
func (p *treeCursor) trimToCheckpoint(leaves []merkle.Hash) []merkle.Hash {
	return leaves[:min(uint64(len(leaves)), p.to.Size-p.frontier.Size())]
}

// searchBucket locates the modified entries in a bucket. It first verifies the bucket as a whole,
// then tile by tile. This works because tile boundaries are proven by hashes that do not depend on
// the tile's stored leaves.
func (p *treeCursor) searchBucket(ctx context.Context, leaves []merkle.Hash, u *mismatches) error {
	leaves = p.trimToCheckpoint(leaves)
	if !slices.Contains(leaves, merkle.Hash{}) {
		f := p.frontier
		appendLeaves(&f, leaves)
		if ok, err := p.verifyFrontier(ctx, &f); ok {
			p.frontier = f
			return p.recordVerdict(ok, err)
		} else if err != nil && !isUnproven(err) {
			return err
		}
	}
	for len(leaves) > 0 && !u.more && !p.ended {
		n := merkle.TileWidth - int(p.frontier.Size()%merkle.TileWidth)
		n = min(n, len(leaves))
		for begin := p.frontier.Size(); ; {
			done := int(p.frontier.Size() - begin)
			if done >= n || p.ended || u.more {
				break
			}
			if err := p.searchTile(ctx, leaves[done:n], u); err != nil {
				return err
			}
		}
		leaves = leaves[n:]
	}
	return nil
}

// searchTile advances over leaves of one tile, stopping after the first missing or modified entry.
func (p *treeCursor) searchTile(ctx context.Context, leaves []merkle.Hash, u *mismatches) error {
	n := slices.Index(leaves, merkle.Hash{})
	if n == 0 {
		for n < len(leaves) && leaves[n] == (merkle.Hash{}) {
			n++
		}
		u.missing = true
		return p.skipEntries(ctx, uint64(n))
	}
	if n < 0 {
		n = len(leaves)
	}
	f := p.frontier
	f.AppendLeaves(leaves[:n])
	ok, err := p.verifyFrontier(ctx, &f)
	if ok || err != nil {
		p.frontier = f
		return p.recordVerdict(ok, err)
	}
	// Provisionally accepted entries are also suspect.
	lo, hi, begin := 0, n, p.provenSize
	for begin == p.frontier.Size() && hi-lo > 1 {
		f, mid := p.frontier, (lo+hi)/2
		f.AppendLeaves(leaves[:mid])
		ok, err := p.verifyFrontier(ctx, &f)
		if isUnproven(err) {
			break
		}
		if err != nil {
			return err
		}
		if ok {
			lo = mid
		} else {
			hi = mid
		}
	}
	at := p.frontier.Size()
	u.changed = append(u.changed, span{begin + uint64(lo), at + uint64(hi) - 1})
	u.more = len(u.changed) == maxChanged
	return p.skipEntries(ctx, uint64(hi))
}

// skipEntries skips n unknown entries and moves to the next provable position. At the end of the
// checkpoint no frontier can be proven, and none is needed.
func (p *treeCursor) skipEntries(ctx context.Context, n uint64) error {
	for next := p.frontier.Size() + n; next < p.to.Size; next += merkle.TileWidth - next%merkle.TileWidth {
		if err := p.jumpTo(ctx, next); !isUnproven(err) {
			return err
		}
		p.proofMissing = true
	}
	p.ended = true
	return nil
}

// appendLeaves is a parallel version of tlog.Frontier.AppendLeaves.
func appendLeaves(f *tlog.Frontier, leaves []merkle.Hash) []merkle.Hash {
	lead := min(uint64(len(leaves)), -f.Size()%merkle.TileWidth)
	begun := f.AppendLeaves(leaves[:lead])
	leaves = leaves[lead:]
	tiles := make([]merkle.Hash, len(leaves)/merkle.TileWidth)
	workers := min(runtime.GOMAXPROCS(0), len(tiles))
	var wg sync.WaitGroup
	var taken atomic.Int64
	for range workers {
		wg.Go(func() {
			var h merkle.Hasher
			for i := taken.Add(1) - 1; i < int64(len(tiles)); i = taken.Add(1) - 1 {
				tiles[i] = h.Root(leaves[i*merkle.TileWidth:][:merkle.TileWidth])
			}
		})
	}
	wg.Wait()
	for _, tile := range tiles {
		f.AppendSubtree(merkle.TileHeight, tile)
	}
	f.AppendLeaves(leaves[len(tiles)*merkle.TileWidth:])
	return append(begun, tiles...)
}
